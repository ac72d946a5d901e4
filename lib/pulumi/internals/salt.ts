import { argon2Sync, createDecipheriv, pbkdf2Sync } from "node:crypto";

const KEY_BYTES = 32;
/** The text that Pulumi encrypts to recognise a passphrase. */
const KNOWN_TEXT = "pulumi";

/** How Pulumi derives a key, by the version at the start of a salt. */
const DERIVATIONS: Record<string, (passphrase: string, salt: Buffer) => Buffer> = {
  v1: (passphrase, salt) => pbkdf2Sync(passphrase, salt, 1_000_000, KEY_BYTES, "sha256"),
  v2: (message, nonce) =>
    argon2Sync("argon2id", {
      message,
      nonce,
      passes: 3,
      memory: 64 * 1024,
      parallelism: 4,
      tagLength: KEY_BYTES,
    }),
};

/**
 * Whether a salt of Pulumi belongs to a passphrase. Deriving the key takes some tenths of a second.
 *
 * @param salt `VERSION:SALT:v1:NONCE:CIPHERTEXT`, from a stack file or a state
 * @returns undefined if the salt has an unknown format
 */
export function matchesPassphrase(salt: string, passphrase: string): boolean | undefined {
  const [, version, ...parts] = /^(v\d+):(.+):v1:(.+):(.+)$/.exec(salt) ?? [];
  if (!Object.hasOwn(DERIVATIONS, version)) return undefined;
  const [bytes, nonce, ciphertext] = parts.map((part) => Buffer.from(part, "base64"));
  const decipher = createDecipheriv("aes-256-gcm", DERIVATIONS[version](passphrase, bytes), nonce);
  return decipher.update(ciphertext.subarray(0, KNOWN_TEXT.length)).toString() === KNOWN_TEXT;
}
