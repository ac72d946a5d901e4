/** Tells the owner of the site about problems that the balancer sees. */
import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describeCheck, isHeld } from "../../../lib/haproxy/protocol/control";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { healthOf } from "../../../lib/haproxy/render";
import { suffixOf } from "../../../lib/settings/nodeName";
import { countBetween, isWorse, percent } from "./errorRates";
import { readIfThere, replaceFile } from "./files";
import { readWorker, type Worker } from "./haproxyProcess";
import { paths } from "./paths";
import { readPushed, type Pushed } from "./pushed";

const LOOK_EVERY_MS = 10_000;
/** A site without nodes, or without HAProxy, for a shorter time is being updated or restarted. */
const SITE_DOWN_MS = 30_000;
const NODE_DOWN_S = 300;
/** So many changes of a node's state within this time are no update. */
const OFTEN = { times: 4, withinMs: 600_000 };
/** Errors that begin later than this after a release probably have another cause. */
const ROLLBACK_WITHIN_MS = 30 * 60_000;
const ANSWER_WITHIN_MS = 10_000;
const GIBIBYTE = 2 ** 30;

/** Texts by the kind of the problem. */
type Problems = Record<string, string>;

export class Alerts {
  /** Since when no node of a service has served, by the end of the nodes' names. */
  private readonly downSince = new Map<string, number>();
  /** Times at which the state of each node has changed. */
  private readonly changes = new Map<string, number[]>();
  private last = { at: Date.now(), worker: "" };

  /** @param listCertificates a line for each certificate that is not renewed */
  constructor(private readonly listCertificates: (settings: ProxySettings) => Promise<string[]>) {}

  /** Looks for problems without end. */
  async follow(): Promise<never> {
    for (; ; await delay(LOOK_EVERY_MS)) {
      await this.look().catch(({ message }: Error) => console.error(`alertUrl: ${message}`));
    }
  }

  /** Sends each problem once, and once when it is over. What the address has not accepted is sent again later. */
  async look(): Promise<void> {
    const pushed = await readPushed();
    if (!pushed?.alerts) return;
    const [disk, worker] = [await findFullDisk(), await readWorker()];
    const found: Problems = {
      ...this.findFailing(worker, pushed.settings),
      ...findErrors(worker, pushed),
      ...(disk && { disk }),
    };
    for (const text of await this.listCertificates(pushed.settings)) {
      found[`certificate ${text.split(" ", 1)[0]}`] = text;
    }
    const sent = JSON.parse((await readIfThere(paths.alerts)) ?? "{}") as Problems;
    for (const kind of new Set([...Object.keys(found), ...Object.keys(sent)])) {
      const isOver = !(kind in found);
      // While a whole service is away, only that is known of its nodes.
      if (isOver ? this.downSince.has(suffixOf(kind)) : kind in sent) continue;
      await send(pushed.alerts, isOver ? `It is over: ${sent[kind]}` : found[kind]);
      if (isOver) delete sent[kind];
      else sent[kind] = found[kind];
      await replaceFile(paths.alerts, JSON.stringify(sent));
    }
  }

  private findFailing(worker: Worker | undefined, settings: ProxySettings): Problems {
    const [now, last] = [Date.now(), this.last];
    this.last = { at: now, worker: worker?.id ?? "" };
    const servers = (worker?.servers ?? []).filter((it) => !isHeld(it));
    const down = servers.filter(({ status }) => !status.startsWith("UP"));
    const found: Problems = {};
    const isDown = new Set(["", ...settings.others.map(({ suffix }) => suffix)]);
    for (const { name } of servers.filter((it) => !down.includes(it)))
      isDown.delete(suffixOf(name));
    for (const suffix of this.downSince.keys()) {
      if (!isDown.has(suffix)) this.downSince.delete(suffix);
    }
    for (const suffix of isDown) {
      const since = this.downSince.get(suffix) ?? now;
      this.downSince.set(suffix, since);
      const text = `No node${suffix.replace(".", " of ")} serves.`;
      if (now - since >= SITE_DOWN_MS) found[`site${suffix}`] = text;
    }
    if (!worker) return found.site ? { site: "HAProxy does not run." } : {};
    for (const server of servers.filter(({ name }) => !isDown.has(suffixOf(name)))) {
      const { name, unchangedFor } = server;
      // A new worker begins to count anew.
      const hasChanged = worker.id === last.worker && now - 1000 * unchangedFor > last.at;
      const changes = [...(this.changes.get(name) ?? []), ...(hasChanged ? [now] : [])];
      const recent = changes.filter((at) => at > now - OFTEN.withinMs);
      this.changes.set(name, recent);
      if (recent.length >= OFTEN.times) found[name] = `${name} fails again and again.`;
      else if (down.includes(server) && unchangedFor >= NODE_DOWN_S) {
        found[name] =
          `${name} does not serve: ${describeCheck(server, healthOf(settings, name).path)}.`;
      }
    }
    return found;
  }
}

/** Errors since a new version. Its predecessor is gone, so nothing can compare them any more, and the owner decides. */
function findErrors(worker: Worker | undefined, { versions = {} }: Pushed): Problems {
  const found: Problems = {};
  for (const [backend, { at, start, before }] of Object.entries(versions)) {
    const now = countBetween(start, worker?.services[backend]);
    const service = backend.replace(/^nodes/, "");
    // In the long run, a smaller share can have many reasons.
    if (isWorse(now, before) && now.failed >= 0.01 * now.requests) {
      const isRecent = Date.now() - at < ROLLBACK_WITHIN_MS;
      found[`version${service}`] =
        `${percent(now)} of the requests${service.replace(".", " to ")} have failed since the last release, ` +
        `and ${percent(before)} before it.` +
        (isRecent ? " If the release is the cause, run: npx scaling-lab rollback" : "");
    }
  }
  return found;
}

/** So much of a small or a large disk has to be free, for a build and the logs. */
const LEAST_FREE = { part: 0.1, bytes: 5 * GIBIBYTE };

/**
 * The balancer's own file system is usually on the disk with all images, volumes and logs of the engine.
 *
 * @returns a text if the disk is nearly full
 */
export async function findFullDisk(): Promise<string | undefined> {
  const { bavail, blocks, bsize } = await statfs(dirname(paths.alerts));
  const free = bavail * bsize;
  if (bavail / blocks >= LEAST_FREE.part || free >= LEAST_FREE.bytes) return undefined;
  return `The disk is nearly full: ${(free / GIBIBYTE).toFixed(1)} GiB are free.`;
}

/** Slack, Mattermost and Discord show one of these fields. */
async function send({ site, url }: NonNullable<Pushed["alerts"]>, text: string): Promise<void> {
  const line = `${site}: ${text}`;
  const answer = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ text: line, content: line }),
    signal: AbortSignal.timeout(ANSWER_WITHIN_MS),
  });
  if (!answer.ok) throw new Error(`the address answered ${answer.status}`);
}
