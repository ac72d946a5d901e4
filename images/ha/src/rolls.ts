/** The balancer's part of the phases of a rollout; see {@link RollRequest}. */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { NodeFailure, type RollRequest } from "../../../lib/haproxy/protocol/control";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { healthOf } from "../../../lib/haproxy/render";
import { isUp, type ServerStatus } from "../../../lib/haproxy/serverStatus";
import { suffixOf } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";
import { isVisited, readPagesBefore, runCanary } from "./canary";
import { reportDown, ROLLBACK_ADVICE, type CanaryResult } from "./canaryReport";
import { listFailing } from "./checkHealth";
import { sendCommands, tolerate } from "./haproxyCli";
import { backendOf, readWorker } from "./haproxyProcess";
import { countErrors, type Tally } from "./judgeCanary";
import type { LastUpdate } from "./lastUpdate";
import { waitForIdleConnections } from "./oldWorkers";
import { parseOperation, type Admit, type Canary, type Drain } from "./operations";
import { writePushed, type Pushed } from "./pushed";
import {
  reportDrains,
  waitUntilApplied,
  waitUntilDrained,
  waitUntilHealthy,
  waitUntilServing,
  type NodeWaitOptions,
  type Report,
} from "./readiness";
import { readConfigured, type Reconciler } from "./reconciler";
import { disableChecks, markHealthy, setState } from "./servers";
import { PAGE_LOAD_MS, pairNodes, Successors, UNCOUNTED_ROUND } from "./successors";
import { waitForLastRequests, waitForQuietMoment, type Switches } from "./switchover";

/** What the operations of one request share. */
interface Roll {
  /** Any node of the service. */
  node: string;
  /** The declaration that includes the arrived nodes. */
  pushed: Pushed;
  /** Health check of the new version. */
  health: HealthCheck;
  /** Timeout of the whole request, ms. */
  deadlineMs: number;
  wait: NodeWaitOptions;
}

const NOTHING: Report = { notes: [], warnings: [] };

const namesOf = (nodes: readonly { name: string }[]) => nodes.map(({ name }) => name);

const hasBackend = ({ others }: ProxySettings, node: string) =>
  [{ suffix: "" }, ...others].some(({ suffix }) => suffix === suffixOf(node));

/** Whether a node that passes the wanted check can fail the current one. */
function isOutdated(current: HealthCheck, wanted: HealthCheck): boolean {
  const toRequest = ({ host, path, protocol, status }: HealthCheck) => [
    host,
    path,
    protocol,
    status,
  ];
  const isTooShort = (current.timeoutMs ?? 0) < (wanted.timeoutMs ?? 0);
  return isTooShort || !isDeepStrictEqual(toRequest(current), toRequest(wanted));
}

export class Rolls {
  /** Nodes that a roll has taken out of the load balancing for a moment, which is not drift. */
  paused: string[] = [];
  private readonly successors = new Successors();

  constructor(
    private readonly reconciler: Reconciler,
    private readonly switches: Switches,
    private readonly lastUpdate: LastUpdate,
  ) {}

  /** Reads the servers, and marks those that a roll has paused. A pause can begin or end during the read. */
  async markDrained<T extends { servers: ServerStatus[] } | undefined>(
    read: () => Promise<T>,
  ): Promise<T> {
    const before = this.paused;
    const result = await read();
    for (const server of result?.servers ?? []) {
      if ([...before, ...this.paused].includes(server.name)) server.isDrainedByRollout = true;
    }
    return result;
  }

  async run(
    request: RollRequest,
    previous: Pushed,
    options: Omit<NodeWaitOptions, "deadline">,
  ): Promise<CanaryResult> {
    const { arrived, leaving, deadlineMs, health } = request;
    const names = namesOf(arrived);
    const node = [...names, ...leaving][0] ?? "";
    // The request names no node, or visitors do not reach their service yet.
    if (!node || !hasBackend(previous.settings, node)) return NOTHING;
    const { drainTimeout = previous.drainTimeout, stopAfter = previous.stopAfter } = request;
    const others = previous.nodes.filter(({ name }) => !names.includes(name));
    const pushed = { ...previous, drainTimeout, stopAfter, nodes: [...others, ...arrived] };
    const deadline = Date.now() + request.readyMs;
    const patientUntil = Date.now() + (request.patienceMs ?? Infinity);
    const wait = { ...options, deadline, patientUntil };
    const roll = { node, pushed, health, deadlineMs, wait };
    const operation = parseOperation(request);
    switch (operation.kind) {
      case "admit":
        return this.admit(operation, roll);
      case "canary":
        return this.tryVersion(operation, roll).finally(() => this.setRound(roll));
      case "drain":
        return this.drain(operation, roll);
    }
  }

  /** Sends requests to the nodes as soon as they pass their health check. */
  private async admit({ kind, nodes }: Admit | Canary, roll: Roll): Promise<Report> {
    const { health, node, pushed, wait } = roll;
    const isCheckOutdated = isOutdated(healthOf(pushed.settings, node), health);
    const others = pushed.unchecked?.filter((name) => !namesOf(nodes).includes(name)) ?? [];
    pushed.unchecked = isCheckOutdated ? [...others, ...namesOf(nodes)] : others;
    if (kind === "canary" || isCheckOutdated) {
      // HAProxy learns of a new version only once it is ready, because an unhealthy server can get requests too.
      await waitUntilHealthy(nodes, () => health, wait);
      if (kind === "canary") await this.setRound(roll, UNCOUNTED_ROUND);
      await this.declare(pushed, "replaced nodes");
      await waitUntilApplied(nodes, wait);
      await this.reconciler.finish();
      if (isCheckOutdated) await disableChecks(namesOf(nodes));
      await markHealthy(namesOf(nodes));
    } else {
      const worker = await readWorker();
      await this.declare(pushed, "replaced nodes");
      await waitUntilServing({ ...pushed, nodes }, worker, wait, this.switches.catchingUp);
    }
    return { notes: [], warnings: await this.switches.end(nodes) };
  }

  /** A round lasts for as long as a canary can get requests, so that no cache stores its responses. */
  private async setRound({ node }: Roll, round?: string): Promise<void> {
    await this.successors.beginRound(node, round).catch(tolerate("unavailable", "undeclared"));
  }

  /** Admits the first nodes with a new version. Records the release if they pass the canary check, or removes them. */
  private async tryVersion(canary: Canary, roll: Roll): Promise<CanaryResult> {
    const { node, pushed } = roll;
    const backend = backendOf(node);
    const before = await readPagesBefore(backend);
    const admission = await this.admit(canary, roll);
    const healthyAt = Date.now();
    const result = await this.compare(canary, roll, before);
    const warnings = [...admission.warnings, ...result.warnings];
    if (result.worse) {
      const removal = await this.remove(namesOf(canary.nodes), canary.replaces, roll);
      return {
        worse: result.worse,
        notes: [...result.notes, ...removal.notes],
        warnings: [...warnings, ...removal.warnings],
      };
    }
    if (canary.isRestart) {
      const facts = warnings.map((warning) => warning.replace(ROLLBACK_ADVICE, ""));
      return { notes: result.notes, warnings: facts, healthyAt };
    }
    const start = (await readWorker())?.services[backend];
    const release = { at: Date.now(), start, before: countErrors([...before.values()]) };
    pushed.versions = { ...pushed.versions, [backend]: release };
    await writePushed(pushed);
    return { notes: result.notes, warnings, healthyAt };
  }

  private async compare(
    { nodes, replaces, seconds }: Canary,
    { health, node, pushed, wait }: Roll,
    before: ReadonlyMap<string, Tally>,
  ): Promise<CanaryResult> {
    if (!seconds) return NOTHING;
    const canaries = namesOf(nodes);
    const current = namesOf(pushed.nodes).filter(
      (name) => backendOf(name) === backendOf(node) && !canaries.includes(name),
    );
    const replaced = replaces.filter((name) => current.includes(name));
    const onCounts = this.lastUpdate.recordCanary.bind(this.lastUpdate);
    const check = { canaries, current, replaced, before, seconds, onCounts };
    this.paused = canaries;
    const result = await runCanary(check, this.successors, wait).finally(() => (this.paused = []));
    // Without a control group, the cause can be a dependency, and the next phase waits for it.
    if (result.worse || current.length === 0) return result;
    const failing = await listFailing(nodes, health, wait.signal);
    return failing.length > 0 ? reportDown() : result;
  }

  private async drain(drain: Drain, roll: Roll): Promise<Report> {
    const report = await this.removeAfterVisits(drain, roll);
    await requireHealthy(drain.watched, roll);
    return report;
  }

  /** Lets visitors finish what they have begun on the leaving nodes, and then removes these nodes. */
  private async removeAfterVisits({ leaving, successors }: Drain, roll: Roll): Promise<Report> {
    const { node, pushed, wait } = roll;
    if (await isSwitch(leaving)) {
      const idle = await waitForIdleConnections(leaving, wait);
      await waitForQuietMoment(leaving, pushed, wait);
      const { notes, warnings } = await this.remove(leaving, successors, roll);
      return { notes, warnings: [...idle, ...warnings] };
    }
    const worker = await readWorker();
    const isSticky = pushed.settings.stickySessions && worker && isVisited(worker, backendOf(node));
    const servers = isSticky ? worker.servers : [];
    const closing = namesOf(
      servers.filter((server) => leaving.includes(server.name) && isUp(server)),
    );
    if (closing.length === 0) return this.remove(leaving, successors, roll);
    this.paused = closing;
    try {
      // New visitors go to the other nodes from now on, while those who are loading a page get its assets.
      await sendCommands(closing.map((name) => setState(name, "drain")));
      await delay(PAGE_LOAD_MS, undefined, { signal: wait.signal });
      return await this.remove(leaving, successors, roll);
    } finally {
      const remaining = namesOf(await readConfigured()).filter((name) => closing.includes(name));
      await sendCommands(remaining.map((name) => setState(name, "ready")))
        .catch(tolerate("unavailable", "gone"))
        .finally(() => (this.paused = []));
    }
  }

  /** Takes nodes out of the balancer, moves their sticky clients, and waits for their open requests. */
  private async remove(gone: string[], staying: string[], roll: Roll): Promise<Report> {
    const { deadlineMs, node, pushed, wait } = roll;
    const { removals } = this.reconciler;
    const moves = pairNodes(gone, staying);
    if (moves.length > 0) {
      // Without the maps, the load balancing chooses the clients' next node.
      await this.successors
        .route(node, { moves }, deadlineMs)
        .catch(tolerate("unavailable", "undeclared"));
    }
    const nodes = pushed.nodes.filter(({ name }) => !gone.includes(name));
    const reason = `the replacement of ${gone.join(", ")}`;
    if (!(await isSwitch(gone))) {
      await this.declare({ ...pushed, nodes }, reason);
      const idle = await waitForIdleConnections(gone, wait);
      // The drain has to see the requests that the idle connections have just sent.
      await this.reconciler.reconcile(reason, "roll");
      await waitUntilDrained(removals, pushed.drainTimeout, wait);
      const { notes, warnings } = reportDrains(removals, pushed.drainTimeout);
      return { notes, warnings: [...idle, ...warnings] };
    }
    await this.switches.begin(node, deadlineMs);
    // The streams have had their time while the nodes still served.
    await this.declare({ ...pushed, nodes, stopAfter: 0 }, reason);
    const stillOpen = await waitForLastRequests(removals, wait);
    const { notes, warnings } = reportDrains(removals, pushed.drainTimeout);
    return { notes, warnings: [...warnings, ...stillOpen] };
  }

  private async declare(pushed: Pushed, reason: string): Promise<void> {
    await writePushed(pushed);
    await this.reconciler.reconcile(reason, "roll");
  }
}

/** Whether these nodes are the last ones of their service in haproxy.cfg. */
async function isSwitch(gone: string[]): Promise<boolean> {
  const names = namesOf(await readConfigured());
  return names.every((name) => gone.includes(name) || backendOf(name) !== backendOf(gone[0]));
}

/** @throws NodeFailure if there are nodes to watch, and none of them is healthy */
async function requireHealthy(watched: string[], { health, pushed, wait }: Roll) {
  const nodes = pushed.nodes.filter(({ name }) => watched.includes(name));
  const failing = await listFailing(nodes, health, wait.signal);
  if (nodes.length > 0 && failing.length === nodes.length) {
    throw new NodeFailure(`${failing.join(", ")} stopped passing the health check`);
  }
}
