/** Parses certificates and private keys in the various PEM layouts in which other tools save them. */
import { createPrivateKey, X509Certificate } from "node:crypto";

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----/gs;

/** Finds the PEM blocks in any order, with any line endings or text between them. `leaf` matches the private key. */
function parse(text: string) {
  // A file in UTF-16 arrives with zeros between the letters.
  const blocks = [...text.replace(/[\0\r]/g, "").matchAll(BLOCK)];
  const find = (kind: RegExp) =>
    blocks
      .filter(([, name]) => kind.test(name))
      .map(([, name, body]) => `-----BEGIN ${name}-----\n${body.trim()}\n-----END ${name}-----\n`);
  const certificates = find(/CERTIFICATE$/).map((part) => new X509Certificate(part));
  const [key] = find(/PRIVATE KEY$/)
    .slice(0, 1)
    .map((part) => createPrivateKey(part));
  return {
    certificates,
    key,
    leaf: certificates.find((certificate) => key && certificate.checkPrivateKey(key)),
  };
}

/**
 * Puts the blocks into the order that HAProxy needs: the leaf certificate, its issuers, then the key. An unusable text
 * is returned unchanged, and {@link expectCertificate} says what is wrong with it.
 */
export function orderCertificate(text: string): string {
  try {
    const { certificates, key, leaf } = parse(text);
    if (leaf === undefined) return text;
    const chain: X509Certificate[] = [];
    let next: X509Certificate | undefined = leaf;
    while (next) {
      chain.push(next);
      next = certificates.find(
        (issuer) => !chain.includes(issuer) && chain.at(-1)!.checkIssued(issuer),
      );
    }
    return [...chain.map(String), key.export({ type: "pkcs8", format: "pem" })].join("");
  } catch (error) {
    ignoreInvalidPem(error);
    return text;
  }
}

/** If HAProxy cannot use a certificate, returns what is expected instead. */
export function expectCertificate(text: string): string | undefined {
  const hint = "join both with: cat certificate.pem key.pem";
  try {
    const parsed = parse(text);
    if (parsed.certificates.length === 0) {
      return parsed.key
        ? `a certificate too; ${hint}`
        : "certificate and private key in PEM format";
    }
    if (parsed.key === undefined) return `the certificate's private key too; ${hint}`;
    return parsed.leaf ? undefined : "the private key of the certificate";
  } catch (error) {
    ignoreInvalidPem(error);
    return /ENCRYPTED/.test(text)
      ? "a private key without a password; remove it with: openssl pkey -in key.pem -out plain.pem"
      : "complete and valid parts in PEM format";
  }
}

/** If a text has no certificate, returns what is expected instead. */
export function expectRoot(text: string): string | undefined {
  try {
    if (parse(text).certificates.length > 0) return undefined;
  } catch (error) {
    // A damaged block gets the same message as a missing one.
    ignoreInvalidPem(error);
  }
  return "a certificate in PEM format";
}

/**
 * Name of the balancer's volume with the certificates for `domain`. The name does not contain the lab's id, so a lab
 * that is destroyed and created again needs no new certificates.
 */
export const certificateVolume = (namePrefix: string) => `${namePrefix}heig-certificates`;

/** The time after which browsers refuse the certificate. */
export const findExpiry = (text: string): Date => new Date(parse(text).leaf!.validTo);

function ignoreInvalidPem(error: unknown): void {
  const { code = "", message } = error as NodeJS.ErrnoException;
  // Some of OpenSSL's errors have no code, but their messages begin with its own.
  if (!/^ERR_(OSSL|CRYPTO|MISSING_PASSPHRASE)/.test(code) && !/^error:\w+:/.test(message))
    throw error;
}
