import { readFileSync } from "node:fs";
import { isatty } from "node:tty";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";

/**
 * Reads the value for `pulumi config set KEY` from standard input. Pulumi accepts any bytes, but if they are not UTF-8,
 * every later `pulumi up` fails without naming the key.
 *
 * @param value the value from the command line, if there is one
 * @returns undefined if the value does not come from standard input
 */
export function readValue(key: string, value: string | undefined): string | undefined {
  const isPiped = value === undefined && !isatty(0);
  // Pulumi itself would keep a trailing carriage return as part of a password.
  const piped = isPiped ? legacyHookDecode(readFileSync(0)).replace(/\r?\n$/, "") : undefined;
  // Invalid bytes become the first character, also in an argument. UTF-16 without a byte order mark has the second.
  if (["\uFFFD", "\0"].some((character) => (value ?? piped)?.includes(character))) refuse(key);
  return piped;
}

function refuse(key: string): never {
  throw new Error(
    `${key}: got text that is neither UTF-8 nor UTF-16 with a byte order mark; ` +
      "if it comes from Windows, convert it with: iconv --from-code WINDOWS-1252 --to-code UTF-8 FILE",
  );
}
