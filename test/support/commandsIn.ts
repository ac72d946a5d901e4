import { readFileSync } from "node:fs";

/**
 * Lists the commands in the `sh` blocks of a document. Blocks that show a script file are skipped.
 *
 * @param heading limits the search to the section with this `## ` heading, and also includes its `shell` blocks
 */
export function commandsIn(file: string, heading?: string): string[] {
  let text = readFileSync(file, "utf8");
  let blockPattern = /^```sh\n([^]*?)^```/gm;
  if (heading !== undefined) {
    text = text.split(/^## /m).find((section) => section.startsWith(`${heading}\n`))!;
    blockPattern = /^```sh(?:ell)?\n([^]*?)^```/gm;
  }
  return [...text.matchAll(blockPattern)]
    .map(([, block]) => block)
    .filter((block) => !block.startsWith("#!"))
    .flatMap((block) => block.trim().split("\n"))
    .filter((line) => !line.startsWith("#"));
}
