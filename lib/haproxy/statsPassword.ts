import { createHash } from "node:crypto";
import { encodeBase64, hash } from "bcryptjs";

/** 2^6 rounds, about 5 ms. HAProxy checks the password on every request, which blocks other requests on its thread. */
const ROUNDS = "06";

/**
 * The bcrypt hash of a password of 8 to 72 printable ASCII characters. It only changes with the password and the key.
 *
 * @param key a random string from which the salt is derived
 */
export function hashPassword(password: string, key: string): Promise<string> {
  const salt = createHash("sha256").update(`salt ${key}`).digest();
  return hash(password, `$2b$${ROUNDS}$${encodeBase64(salt, 16)}`);
}
