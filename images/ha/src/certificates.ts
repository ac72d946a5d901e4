/**
 * Obtains and renews the certificates for the setting `domain`, with the ACME client dehydrated. The certificates are
 * stored in a volume, so they survive a replacement of the balancer.
 */
import { execFile } from "node:child_process";
import { createHash, X509Certificate } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { reportedElsewhere } from "../../../lib/engine/errors";
import { expectCertificate } from "../../../lib/settings/certificate";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { readFileIfExists, writeFileAtomically } from "./files";
import { paths } from "./paths";
import { readPushed } from "./pushed";
import {
  formatCertificateProblem,
  findOrderFailureReason,
  findRetryAfterMs,
  planOrder,
  REMEMBERED_FAILURES,
  type Certificate,
} from "./renewal";

const CHECK_EVERY_MS = 10_000;
const ORDER_TIMEOUT_MS = 300_000;

type Settings = Pick<ProxySettings, "acmeRoot" | "acmeServer" | "domain">;

const run = promisify(execFile);
const listNames = ({ acmeServer, domain }: Settings) => (acmeServer ? domain.split(" ") : []);
/** The certificate with its chain and its key. */
const pemOf = (name: string) => `${paths.acme}/${name}.pem`;
const recordOf = (name: string) => `${paths.acme}/${name}.json`;

export class Certificates {
  private requestedAt = 0;
  private queue: Promise<void> = Promise.resolve();

  /** @param apply makes HAProxy read the certificates */
  constructor(private readonly apply: (reason: string) => Promise<void>) {}

  /** Renews the certificates when they are due. Never returns. */
  async follow(): Promise<never> {
    for (;;) {
      await this.renew().catch((error: Error) => console.error(error.message));
      await delay(CHECK_EVERY_MS);
    }
  }

  /** Orders the missing certificates now, without waiting for the backoff after a failure. */
  order(): Promise<void> {
    this.requestedAt = Date.now();
    return this.renew();
  }

  private renew(): Promise<void> {
    this.queue = this.queue.catch(reportedElsewhere).then(() => this.renewNow());
    return this.queue;
  }

  private async renewNow(): Promise<void> {
    const settings = (await readPushed())?.settings;
    // Each name has its own certificate, so a name that no longer resolves to this host does not block the others.
    for (const name of settings ? listNames(settings) : []) {
      const certificate = await readCertificate(name);
      const { server, failures } = certificate;
      const next = planOrder(certificate, settings!.acmeServer, this.requestedAt);
      if (Date.now() < next) continue;
      // An order counts as failed until it succeeds. Otherwise, a full disk or a crash would cause a flood of orders.
      const attempt = { server, failures: [...failures, Date.now()].slice(-REMEMBERED_FAILURES) };
      await writeFileAtomically(recordOf(name), JSON.stringify(attempt));
      const result = await order(settings!, name, attempt);
      await writeFileAtomically(recordOf(name), JSON.stringify(result));
      if (result.problem) console.error(`${name} gets no new certificate: ${result.problem}`);
      else await this.apply(`the new certificate of ${name}`);
    }
  }

  /** Returns a line for each name whose certificate is missing, expired or about to expire. */
  async listProblems(settings: Settings): Promise<string[]> {
    const now = Date.now();
    const texts = listNames(settings).map(async (name) => {
      const certificate = await readCertificate(name);
      const next = planOrder(certificate, settings.acmeServer, this.requestedAt);
      return formatCertificateProblem(name, certificate, next, now) ?? [];
    });
    return (await Promise.all(texts)).flat();
  }
}

/** Reads a certificate, and treats a damaged one as missing. HAProxy would refuse it, and with it every change. */
async function readPem(name: string): Promise<string | undefined> {
  const pem = await readFileIfExists(pemOf(name));
  return pem !== undefined && expectCertificate(pem) === undefined ? pem : undefined;
}

async function readCertificate(name: string): Promise<Certificate> {
  const [pem, record] = await Promise.all([readPem(name), readFileIfExists(recordOf(name))]);
  const stored = record ? (JSON.parse(record) as Certificate) : { failures: [] };
  if (pem === undefined) return stored;
  const { validFrom, validTo } = new X509Certificate(pem);
  return { ...stored, valid: { from: Date.parse(validFrom), to: Date.parse(validTo) } };
}

/**
 * Orders a certificate and stores it.
 *
 * @param attempt the record that counts this order as failed
 * @returns the record with the actual result
 */
async function order(
  { acmeRoot, acmeServer }: Settings,
  name: string,
  attempt: Certificate,
): Promise<Certificate> {
  const folder = await mkdtemp("/tmp/order-");
  try {
    if (acmeRoot) await writeFile(`${folder}/root`, acmeRoot);
    const env = {
      ...process.env,
      TMPDIR: folder,
      ...(acmeRoot && { CURL_CA_BUNDLE: `${folder}/root` }),
    };
    const args = ["--cron", "--accept-terms", "--no-lock", "--ca", acmeServer, "--domain", name];
    await run("dehydrated", args, { env, timeout: ORDER_TIMEOUT_MS });
    const [chain, key] = await Promise.all(
      ["fullchain", "privkey"].map((part) => readFile(`${folder}/${name}/${part}.pem`, "utf8")),
    );
    await writeFileAtomically(pemOf(name), chain + key, 0o600);
    return { server: acmeServer, failures: [] };
  } catch (error) {
    const { message, stderr = message, stdout = "" } = error as Error & Record<string, string>;
    const output = stderr + stdout;
    // The next order creates a new account.
    if (output.includes("accountDoesNotExist"))
      await rm(`${paths.acme}/accounts`, { recursive: true });
    const notBefore = Date.now() + findRetryAfterMs(output);
    const problem = findOrderFailureReason(output);
    return { ...attempt, problem, notBefore, limitedBy: acmeServer };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Builds the files that list the certificates for HAProxy, by path. */
export async function buildCertificateLists(settings: Settings): Promise<Record<string, string>> {
  const pems = await Promise.all(
    listNames(settings).map(async (name) => ({ name, pem: await readPem(name) })),
  );
  const issued = pems.flatMap(({ name, pem }) => (pem === undefined ? [] : [{ name, pem }]));
  // The digest changes the text when a certificate is renewed, and that causes a reload.
  const digest = createHash("sha256").update(issued.map(({ pem }) => pem).join());
  return {
    [paths.certificates]: [
      `# ${digest.digest("hex")}`,
      ...issued.map(({ name }) => pemOf(name)),
      "",
    ].join("\n"),
    [paths.certified]: issued.map(({ name }) => `${name}\n`).join(""),
  };
}
