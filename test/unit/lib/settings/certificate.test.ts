import { execFileSync } from "node:child_process";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expectCertificate, orderCertificate } from "../../../../lib/settings/certificate";

/** A certificate issued by a certificate authority, and the other PEM blocks from which users assemble files. */
let part: Record<"leaf" | "key" | "authority" | "authorityKey" | "locked", string>;
beforeAll(() => {
  const folder = mkdtempSync(join(tmpdir(), "certificate-"));
  const openssl = (line: string) =>
    execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "ignore" });
  openssl("req -x509 -newkey rsa:2048 -nodes -subj /CN=authority -keyout ca.key -out ca.pem");
  openssl("req -newkey rsa:2048 -nodes -subj /CN=shop -keyout leaf.key -out leaf.csr");
  openssl("x509 -req -in leaf.csr -CA ca.pem -CAkey ca.key -CAcreateserial -out leaf.pem");
  openssl("pkey -in leaf.key -aes256 -passout pass:secret -out locked.key");
  const read = (name: string) => readFileSync(join(folder, name), "utf8");
  part = {
    leaf: read("leaf.pem"),
    key: read("leaf.key"),
    authority: read("ca.pem"),
    authorityKey: read("ca.key"),
    locked: read("locked.key"),
  };
  rmSync(folder, { recursive: true });
});

const toCrlf = (text: string) => text.replaceAll("\n", "\r\n");
test.each<[string, () => string]>([
  ["the usual order", () => part.leaf + part.authority + part.key],
  ["the key first", () => part.key + part.leaf + part.authority],
  ["the CA certificate first", () => part.authority + part.leaf + part.key],
  ["parts that were joined without a line end", () => part.leaf.trim() + part.key.trim()],
  ["the line ends of Windows", () => toCrlf(part.key + part.authority + part.leaf)],
  ["a byte order mark", () => `\uFEFF${part.leaf}${part.key}`],
  ["UTF-16", () => [...`\uFFFD\uFFFD${part.leaf}${part.key}`].join("\0")],
  ["other text between the parts", () => `Bag Attributes\n${part.key}subject=shop\n${part.leaf}`],
])("a certificate with %s can be used", (_, build) => {
  const text = orderCertificate(build());
  expect(expectCertificate(text)).toBeUndefined();
  // HAProxy takes the first certificate as the site's certificate.
  const first = new X509Certificate(text);
  expect(first.subject).toBe("CN=shop");
  expect(first.checkPrivateKey(createPrivateKey(text))).toBe(true);
});

test("a certificate in the right form stays as it is, so a running lab does not change", () => {
  const text = part.leaf + part.authority + part.key;
  expect(orderCertificate(text)).toBe(text);
});

test.each<[string, () => string, RegExp]>([
  ["without a key", () => part.leaf, /^the certificate's private key too/],
  ["without a certificate", () => part.key, /^a certificate too/],
  ["with the key of another one", () => part.leaf + part.authorityKey, /^the private key of the/],
  ["with a locked key", () => part.leaf + part.locked, /^a private key without a password; remove/],
  ["with a lost part", () => part.leaf.slice(200) + part.key, /^a certificate too/],
  ["in binary form", () => "0\u0082\u0003", /^certificate and private key in PEM format/],
])("a certificate %s is refused, with the reason", (_, build, reason) => {
  const text = build();
  expect(orderCertificate(text)).toBe(text);
  expect(expectCertificate(text)).toMatch(reason);
});
