import { readFileSync } from "node:fs";

/**
 * Lists the commands in the `sh` blocks of a document. Blocks that show a script file are skipped.
 *
 * @param heading limits the search to the section with this `## ` heading, and also includes its `shell` blocks
 */
export function commandsIn(file: string, heading?: string): string[] {
  const text = readFileSync(file, "utf8");
  if (heading === undefined) return parseCommands(text);
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`))!;
  return parseCommands(section, /^```sh(?:ell)?\n([^]*?)^```/gm);
}

/** Like {@link commandsIn}, for a part of a document. */
export function parseCommands(text: string, blockPattern = /^```sh\n([^]*?)^```/gm): string[] {
  return [...text.matchAll(blockPattern)]
    .map(([, block]) => block)
    .filter((block) => !block.startsWith("#!"))
    .flatMap((block) => block.trim().split("\n"));
}
