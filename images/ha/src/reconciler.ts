import { setTimeout as delay } from "node:timers/promises";
import {
  renderHaproxyConfig,
  renderUsers,
  sortNodes,
  type ProxyNode,
} from "../../../lib/haproxy/render";
import { RunningConfig } from "./apply";
import { describeCertificates } from "./certificates";
import { ChangeTimes, listDifferent } from "./changeTimes";
import { DnsNodes, joinMembers } from "./dnsNodes";
import { readOutagePage } from "./closed";
import { readDrift } from "./drift";
import { readIfThere, writeChanged } from "./files";
import { readWorker, type Worker } from "./haproxyProcess";
import { decideNodes, listDown } from "./membership";
import { readNodes, writeNodes } from "./nodesFolder";
import { paths } from "./paths";
import type { Member } from "../../../lib/haproxy/protocol/control";
import { readPushed, type Pushed } from "./pushed";
import { followSerf, readMembers } from "./serf";
import { Removals } from "./removals";
import { listServers } from "./servers";
import { describeView } from "./views";
import { listDifferences, type Broadcast } from "./broadcast";

/** Changes that come together are one step, for example when many nodes start. */
const COLLECT_MS = 50;
/** Open connections of removed nodes do not report their end. */
const DRAIN_EVERY_MS = 200;
/** Until each server is UP, the next step depends on health checks, which report nothing either. */
const RECONCILE_EVERY_MS = 1000;
/** A person can change a file or HAProxy at any time. */
const RECONCILE_QUIET_EVERY_MS = 10_000;

/**
 * Why the configurator reconciles. After a `roll` or a `push`, all declared nodes begin in the configuration. Only a
 * `push` undoes changes that a person made in haproxy.cfg or by HAProxy's admin CLI.
 */
export type Cause = "members" | "roll" | "push";

/**
 * The only writer of /nodes and haproxy.cfg. Each run compares the complete wanted state with the actual one, so a
 * missed event or a crash at any point is corrected by the next run.
 */
export class Reconciler {
  /** What the Serf agent said last; undefined if it does not answer. */
  members?: Member[];
  /** Clock time at which the members have to be read again, ms. */
  private readAt = 0;
  private last: Promise<unknown> = Promise.resolve();
  private pause = new AbortController();
  /** Time until the next regular run. */
  private pauseMs = RECONCILE_EVERY_MS;
  private readonly running = new RunningConfig();
  /** Servers of nodes that are gone. */
  readonly removals = new Removals();
  readonly changes = new ChangeTimes();

  constructor(private readonly broadcast: Broadcast) {}

  /** Reconciles when something has changed, and from time to time. Never ends. */
  async follow(): Promise<never> {
    const pushed = await readPushed();
    const names = pushed?.settings.byName ? new DnsNodes(pushed, () => this.wake()) : undefined;
    void names?.follow();
    void followSerf(() => this.wake());
    for (;;) {
      const { signal } = (this.pause = new AbortController());
      const changes = Date.now() >= this.readAt ? await this.readMembers(names) : "";
      await this.takeTurn(changes || "a regular check", "members").catch((error: Error) =>
        this.broadcast.complain(error.message),
      );
      await delay(COLLECT_MS);
      await delay(this.pauseMs, undefined, { signal }).catch(() => undefined);
    }
  }

  /** Ends the pause of {@link follow}, which then reads the members and reconciles. */
  private wake(): void {
    this.readAt = 0;
    this.pause.abort();
  }

  /** @returns what has changed, for the log */
  private async readMembers(names?: DnsNodes): Promise<string> {
    // Serf's log can lack lines after very many changes.
    this.readAt = Date.now() + RECONCILE_QUIET_EVERY_MS;
    const [before = [], members] = [this.members, await readMembers()];
    this.members = members && joinMembers(members, names?.members ?? []);
    const now = this.members ?? [];
    const changed = listDifferent(before, now);
    this.changes.note("gossip", changed);
    return now
      .filter(({ name }) => changed.includes(name))
      .map(({ name, status }) => `${JSON.stringify(name)} ${status}`)
      .join(", ");
  }

  /**
   * Reconciles after all runs that were requested before; two runs never overlap.
   *
   * @param reason for the log
   * @throws Error with HAProxy's words if it refuses the configuration
   */
  async reconcile(reason: string, cause: Cause = "members"): Promise<void> {
    // The connections of removed servers have to be followed.
    await this.takeTurn(reason, cause).finally(() => this.wake());
  }

  private takeTurn(reason: string, cause: Cause): Promise<void> {
    const next = this.finish().then(() => this.reconcileNow(reason, cause));
    this.last = next;
    return next;
  }

  /** Waits for the runs that were requested before. */
  async finish(): Promise<void> {
    await this.last.catch(() => undefined);
  }

  private async reconcileNow(reason: string, cause: Cause): Promise<void> {
    this.pauseMs = RECONCILE_EVERY_MS;
    const pushed = await readPushed();
    if (pushed === undefined) return;
    const [worker, present] = await Promise.all([readWorker(), readNodes(paths.nodes)]);
    const servers = worker?.servers ?? [];
    const nodes = sortNodes(
      decideNodes({
        declaration: pushed,
        members: this.members ?? [],
        current: cause === "members" ? present : [...present, ...pushed.nodes],
        down: listDown(servers),
      }),
    );
    // On a Swarm a new balancer learns the nodes by gossip. Before that it could only answer with errors.
    if (nodes.length === 0 && worker === undefined) return;
    await writeNodes(paths.nodes, nodes);
    this.changes.note("/nodes", listDifferent(present, nodes));
    await this.apply(pushed, nodes, worker, reason, cause === "push");
  }

  private async apply(
    pushed: Pushed,
    nodes: ProxyNode[],
    worker: Worker | undefined,
    reason: string,
    isRepair: boolean,
  ): Promise<void> {
    const { template, settings, sitePasswordHash, statsPasswordHash, tlsCertificate } = pushed;
    // haproxy.cfg refers to these files.
    const secrets = {
      [paths.users]: renderUsers(statsPasswordHash, sitePasswordHash),
      [paths.outage]: await readOutagePage(),
      ...(tlsCertificate && { [paths.certificate]: tlsCertificate }),
      ...(await describeCertificates(settings)),
    };
    for (const [path, text] of Object.entries(secrets)) {
      if (await writeChanged(path, text, 0o600)) this.running.forget();
    }
    // A reload undoes what the admin CLI changed.
    if (isRepair && (await readDrift(await readConfigured())).length > 0) this.running.forget();
    const text = renderHaproxyConfig(template, settings, nodes);
    // HAProxy gets the change after the file.
    const startedAt = Date.now();
    const applied = await this.running.apply(text, isRepair);
    if (applied) {
      const { way, ms, before = "", isEditGone } = applied;
      if (isEditGone) this.broadcast.complain("haproxy.cfg was changed by hand and is overwritten");
      const previous = listServers(before);
      this.changes.note("cfg", listDifferent(previous, nodes), startedAt);
      const change = describeChange(previous, nodes);
      console.log(`haproxy.cfg applied (${way}, ${ms} ms): ${change}; cause: ${reason}`);
      const diff = before === "" ? [] : listDifferences(before, text);
      this.broadcast.tell({ what: "apply", way, ms, reason, change, diff });
    }
    const now = applied ? await readWorker() : worker;
    if (now) await this.removals.proceed(now, new Set(nodes.map(({ name }) => name)), pushed);
    // With these files, Serf answers questions: images/ha/rootfs/etc/serf/balancer.json.
    await writeChanged(paths.load, String(now?.load ?? 0));
    if (settings.byName) {
      const view = describeView({ servers: now?.servers, file: nodes }, text);
      await writeChanged(paths.serving, view);
    }
    const isSettled =
      now?.servers.length === nodes.length &&
      now.servers.every(({ status }) => status.startsWith("UP"));
    if (this.removals.isBusy) this.pauseMs = DRAIN_EVERY_MS;
    else if (isSettled && !settings.byName) this.pauseMs = RECONCILE_QUIET_EVERY_MS;
  }
}

/** The servers in haproxy.cfg. */
export const readConfigured = async () => listServers((await readIfThere(paths.config)) ?? "");

function describeChange(before: readonly ProxyNode[], after: readonly ProxyNode[]): string {
  const minus = (nodes: readonly ProxyNode[], others: readonly ProxyNode[]) =>
    nodes.map(({ name }) => name).filter((name) => others.every((other) => other.name !== name));
  const added = minus(after, before).map((name) => `+${name}`);
  const removed = minus(before, after).map((name) => `-${name}`);
  return [...added, ...removed].join(" ") || "no server added or removed";
}
