import { execFileSync } from "node:child_process";

/** Creates a self-signed certificate and its key, in PEM format. */
export function createTestCertificate(name = "localhost"): string {
  const request = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", `/CN=${name}`];
  const args = [...request, "-keyout", "-"];
  const pem = execFileSync("openssl", args, { encoding: "utf8", stdio: "pipe" });
  // The newline keeps the Pulumi CLI from parsing the leading dashes as an option.
  return `\n${pem}`;
}
