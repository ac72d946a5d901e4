/** Sends alerts about the site to the webhook in the setting `alertUrl`. */
import { createHash } from "node:crypto";
import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import {
  formatCheckResult,
  isLastResort,
  isManuallyDisabled,
  isUp,
} from "../../../lib/haproxy/serverStatus";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { healthOf } from "../../../lib/haproxy/render";
import { suffixOf } from "../../../lib/settings/nodeName";
import { subtractCounts, isWorse, percent } from "./errorRates";
import { readFileIfExists, writeFileAtomically } from "./files";
import { readWorker, type Worker } from "./haproxyProcess";
import { paths } from "./paths";
import { readPushed, type Pushed } from "./pushed";

const CHECK_EVERY_MS = 10_000;
/** Shorter outages are normal during an update or a restart, and cause no alert. */
const SITE_DOWN_MS = 30_000;
const NODE_DOWN_S = 300;
/** A node is flapping if its state changes this often within this time. An update causes fewer changes. */
const FLAPPING = { times: 4, withinMs: 600_000 };
/** Errors that begin later than this after a release probably have another cause. */
const ROLLBACK_WITHIN_MS = 30 * 60_000;
const WEBHOOK_TIMEOUT_MS = 10_000;
/** Discord blocks clients that keep calling a deleted webhook. */
const MAX_BACKOFF_MS = 15 * 60_000;
const TEST_MESSAGE = "This is a test. Alerts about the site will arrive here.";
const GIBIBYTE = 2 ** 30;

/** Alert messages, by the kind of problem. */
type Problems = Record<string, string>;

type Webhook = NonNullable<Pushed["alerts"]>;

export class Alerts {
  /** Set until a delivery succeeds. */
  private failure?: { url: string; reason: string; waitMs: number; retryAt: number };
  /** When each service lost its last healthy node, by the suffix of the nodes' names. */
  private readonly downSince = new Map<string, number>();
  /** Times at which the state of each node changed. */
  private readonly changes = new Map<string, number[]>();
  private lastCheck = { at: Date.now(), worker: "" };

  /** @param listCertificates a line for each certificate that is not renewed */
  constructor(private readonly listCertificates: (settings: ProxySettings) => Promise<string[]>) {}

  /** Checks for problems at regular intervals. Never returns. */
  async follow(): Promise<never> {
    for (;;) {
      await this.check().catch(({ message }: Error) => console.error(`alertUrl: ${message}`));
      await delay(CHECK_EVERY_MS);
    }
  }

  /** Says why alerts do not arrive, without the URL; undefined if they do. */
  formatFailure(): string | undefined {
    return this.failure && `Alerts do not reach alertUrl: ${this.failure.reason}.`;
  }

  /** Sends one alert when a problem appears and one when it is resolved. A later check retries a failed delivery. */
  async check(): Promise<void> {
    const pushed = await readPushed();
    if (this.failure?.url !== pushed?.alerts?.url) this.failure = undefined;
    if (!pushed?.alerts) return;
    const disk = await findFullDisk();
    const worker = await readWorker();
    const problems: Problems = {
      ...this.findFailing(worker, pushed.settings),
      ...findErrors(worker, pushed),
      ...(disk && { disk }),
    };
    for (const text of await this.listCertificates(pushed.settings)) {
      problems[`certificate ${text.split(" ", 1)[0]}`] = text;
    }
    if (this.failure && Date.now() < this.failure.retryAt) return;
    const sent = JSON.parse((await readFileIfExists(paths.alerts)) ?? "{}") as Problems;
    for (const kind of new Set([...Object.keys(problems), ...Object.keys(sent)])) {
      if (kind in problems) {
        if (kind in sent) continue;
        await this.deliver(pushed.alerts, problems[kind]);
        sent[kind] = problems[kind];
      } else {
        // While a whole service is down, its nodes are not checked individually, so their problems may persist.
        if (this.downSince.has(suffixOf(kind))) continue;
        await this.deliver(pushed.alerts, `Resolved: ${sent[kind]}`);
        delete sent[kind];
      }
      await writeFileAtomically(paths.alerts, JSON.stringify(sent));
    }
    // Without a test, a wrong URL would show only at the first outage.
    const isProven = (await readFileIfExists(paths.webhook)) === digestOf(pushed.alerts);
    if (this.failure || !isProven) await this.deliver(pushed.alerts, TEST_MESSAGE);
  }

  /** @throws Error with the reason why the message has not arrived */
  private async deliver(webhook: Webhook, text: string): Promise<void> {
    const reason = await send(webhook, text);
    if (reason) {
      const waitMs = Math.min(2 * (this.failure?.waitMs ?? CHECK_EVERY_MS / 2), MAX_BACKOFF_MS);
      this.failure = { url: webhook.url, reason, waitMs, retryAt: Date.now() + waitMs };
      throw new Error(reason);
    }
    this.failure = undefined;
    await writeFileAtomically(paths.webhook, digestOf(webhook));
  }

  private findFailing(worker: Worker | undefined, settings: ProxySettings): Problems {
    const now = Date.now();
    const last = this.lastCheck;
    this.lastCheck = { at: now, worker: worker?.id ?? "" };
    const servers = (worker?.servers ?? []).filter((server) => !isManuallyDisabled(server));
    const down = servers.filter((server) => !isUp(server));
    const problems: Problems = {};

    const downServices = new Set(["", ...settings.others.map(({ suffix }) => suffix)]);
    for (const server of servers) {
      if (!down.includes(server)) downServices.delete(suffixOf(server.name));
    }
    for (const suffix of this.downSince.keys()) {
      if (!downServices.has(suffix)) this.downSince.delete(suffix);
    }
    for (const suffix of downServices) {
      const since = this.downSince.get(suffix) ?? now;
      this.downSince.set(suffix, since);
      const isReachable = down.some(
        (server) => suffixOf(server.name) === suffix && isLastResort(server, servers),
      );
      const state = isReachable
        ? "passes its health check, so requests go to busy or failing nodes"
        : "serves";
      const text = `No node${suffix.replace(".", " of ")} ${state}.`;
      if (now - since >= SITE_DOWN_MS) problems[`site${suffix}`] = text;
    }
    if (!worker) return problems.site ? { site: "HAProxy is not running." } : {};

    for (const server of servers.filter(({ name }) => !downServices.has(suffixOf(name)))) {
      const { name, unchangedFor } = server;
      // A reload resets `unchangedFor`, which is not a change of state.
      const hasChanged = worker.id === last.worker && now - 1000 * unchangedFor > last.at;
      const changes = [...(this.changes.get(name) ?? []), ...(hasChanged ? [now] : [])];
      const recent = changes.filter((at) => at > now - FLAPPING.withinMs);
      this.changes.set(name, recent);
      if (recent.length >= FLAPPING.times) {
        problems[name] = `${name} is flapping: it keeps going down and up.`;
      } else if (down.includes(server) && unchangedFor >= NODE_DOWN_S) {
        const reason = formatCheckResult(server, healthOf(settings, name).path);
        problems[name] = `${name} does not serve: ${reason}.`;
      }
    }
    return problems;
  }
}

/**
 * Finds services whose error rate has risen since their last release. The previous version is gone, so there is no
 * control group, and the owner has to decide about a rollback.
 */
function findErrors(worker: Worker | undefined, { versions = {} }: Pushed): Problems {
  const problems: Problems = {};
  for (const [backend, { at, start, before }] of Object.entries(versions)) {
    const now = subtractCounts(start, worker?.services[backend]);
    const service = backend.replace(/^nodes/, "");
    // Over a long time, an error rate below 1 % can have many other causes.
    if (isWorse(now, before) && now.failed >= 0.01 * now.requests) {
      const isRecent = Date.now() - at < ROLLBACK_WITHIN_MS;
      problems[`version${service}`] =
        `${percent(now)} of the requests${service.replace(".", " to ")} have failed since the last release, ` +
        `and ${percent(before)} before it.` +
        (isRecent ? " If the release is the cause, run: npx scaling-lab rollback" : "");
    }
  }
  return problems;
}

/** Free space for a build and the logs: a fraction of a small disk, or a fixed amount on a large one. */
const MIN_FREE = { part: 0.1, bytes: 5 * GIBIBYTE };

/**
 * Checks the balancer's file system, which is usually on the same disk as the engine's images, volumes and logs.
 *
 * @returns a message if the disk is nearly full
 */
export async function findFullDisk(): Promise<string | undefined> {
  const { bavail, blocks, bsize } = await statfs(dirname(paths.alerts));
  const free = bavail * bsize;
  if (bavail / blocks >= MIN_FREE.part || free >= MIN_FREE.bytes) return undefined;
  return `The disk is nearly full: ${(free / GIBIBYTE).toFixed(1)} GiB are free.`;
}

const digestOf = ({ url }: Webhook) => createHash("sha256").update(url).digest("hex");

/**
 * Posts an alert. Slack and Mattermost show the field `text`, and Discord shows `content`.
 *
 * @returns why that has failed, if it has
 */
async function send({ site, url }: Webhook, text: string): Promise<string | undefined> {
  const line = `${site}: ${text}`;
  try {
    const { ok, status } = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ text: line, content: line }),
      signal: AbortSignal.timeout(WEBHOOK_TIMEOUT_MS),
    });
    return ok ? undefined : `the webhook returned ${status}`;
  } catch (error) {
    // The error's message can contain the URL, which is secret.
    const { cause, name } = error as Error & { cause?: { code?: string } };
    return `the request failed with ${cause?.code ?? name}`;
  }
}
