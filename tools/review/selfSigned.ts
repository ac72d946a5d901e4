import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Creates a private key and a self-signed certificate, in PEM format. */
export function createSelfSigned(name: string, days: number): string {
  // LibreSSL, which macOS has, cannot write the key to standard output.
  const folder = mkdtempSync(join(tmpdir(), "certificate-"));
  const keyFile = join(folder, "key.pem");
  const key = ["-newkey", "rsa:2048", "-nodes", "-keyout", keyFile];
  const args = ["req", "-x509", ...key, "-days", String(days), "-subj", `/CN=${name}`];
  try {
    const certificate = execFileSync("openssl", args, { encoding: "utf8", stdio: "pipe" });
    return readFileSync(keyFile, "utf8") + certificate;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
