/** Pulumi's examples add an output with `export const`. Beside `export = main`, the compiler silently drops that. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

const PROGRAM = "index.ts";
/** Block comments and template literals. */
const MULTILINE_TEXT = /^\s*\/\*[^]*?\*\/|^\s*\/\/.*|`[^`]*`/gm;
const VALUE_EXPORT =
  /^\s*(export\s*[{*]|export\s+(async|class|const|default|enum|function|let|var)\b|(module\.)?exports\.\w+\s*=)/;

/** A warning for each export of the lab's program that becomes no output. */
export function listIgnoredExports(
  source = readFileSync(join(__dirname, "../..", PROGRAM), "utf8"),
): string[] {
  const lines = source.replace(MULTILINE_TEXT, (text) => text.replace(/./g, "")).split("\n");
  if (!lines.some((line) => /^\s*export\s*=/.test(line))) return [];
  return lines.flatMap((line, index) =>
    VALUE_EXPORT.test(line)
      ? `${PROGRAM}:${index + 1}: this export is ignored. To add a stack output, return it from main:\n` +
        "  return { ...site.outputs, NAME: VALUE };"
      : [],
  );
}
