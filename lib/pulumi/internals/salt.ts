import { createDecipheriv, pbkdf2Sync } from "node:crypto";

const ITERATIONS = 1_000_000;
const KEY_BYTES = 32;
/** The text that Pulumi encrypts to recognise a passphrase. */
const KNOWN_TEXT = "pulumi";

/**
 * Whether a salt of Pulumi belongs to a passphrase. Deriving the key takes some tenths of a second.
 *
 * @param salt `v1:SALT:v1:NONCE:CIPHERTEXT`, from a stack file or a state
 */
export function matchesPassphrase(salt: string, passphrase: string): boolean {
  const parts = /^v1:(.+):v1:(.+):(.+)$/.exec(salt);
  if (!parts) return false;
  const [bytes, nonce, ciphertext] = parts.slice(1).map((part) => Buffer.from(part, "base64"));
  const key = pbkdf2Sync(passphrase, bytes, ITERATIONS, KEY_BYTES, "sha256");
  const decipher = createDecipheriv("aes-256-gcm", key, nonce);
  return decipher.update(ciphertext.subarray(0, KNOWN_TEXT.length)).toString() === KNOWN_TEXT;
}
