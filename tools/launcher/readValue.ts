import { readFileSync } from "node:fs";
import { isatty } from "node:tty";
import { decodeText } from "../../lib/text/decodeText";

/**
 * Reads the value for `pulumi config set KEY` from standard input. Pulumi accepts any bytes, but if they are not UTF-8,
 * every later `pulumi up` fails without naming the key.
 *
 * @param value the value from the command line, if there is one
 * @returns undefined if the value does not come from standard input
 */
export function readValue(key: string, value: string | undefined): string | undefined {
  // Node.js replaces invalid UTF-8 with this character.
  if (value?.includes("\uFFFD")) refuse(key);
  if (value !== undefined || isatty(0)) return undefined;
  try {
    // Pulumi itself would keep a trailing carriage return as part of a password.
    return decodeText(readFileSync(0), true).replace(/\r?\n$/, "");
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return refuse(key);
  }
}

function refuse(key: string): never {
  throw new Error(
    `${key}: got text that is neither UTF-8 nor UTF-16; ` +
      "if it comes from Windows, convert it with: iconv --from-code WINDOWS-1252 --to-code UTF-8 FILE",
  );
}
