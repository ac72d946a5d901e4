import { createSelfSigned } from "../../../tools/review/selfSigned";

/** Creates a self-signed certificate and its key, in PEM format. */
export function createTestCertificate(name = "localhost"): string {
  // The newline keeps the Pulumi CLI from parsing the leading dashes as an option.
  return `\n${createSelfSigned(name, 30)}`;
}
