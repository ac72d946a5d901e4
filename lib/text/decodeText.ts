const ENCODINGS: Record<string, string> = { fffe: "utf-16le", feff: "utf-16be" };

/**
 * Decodes a file that a user has saved. Windows editors write UTF-8 with a byte order mark, and PowerShell writes
 * UTF-16.
 *
 * @param fatal whether any other encoding throws a TypeError; otherwise, it only garbles non-ASCII characters
 */
export function decodeText(content: Buffer, fatal = false): string {
  const start = content.subarray(0, 2);
  // Without a byte order mark, only a zero byte in the first character reveals UTF-16.
  let guessed = "";
  if (start.length === 2 && start.includes(0)) guessed = start[0] ? "fffe" : "feff";
  const encoding = ENCODINGS[start.toString("hex")] ?? ENCODINGS[guessed] ?? "utf-8";
  return new TextDecoder(encoding, { fatal }).decode(content);
}
