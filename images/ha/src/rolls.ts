/** The balancer's part of the phases of a rollout; see {@link RollRequest}. */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { RollRequest } from "../../../lib/haproxy/protocol/control";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { healthOf } from "../../../lib/haproxy/render";
import { suffixOf } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";
import { isVisited, readPagesBefore, runCanary } from "./canary";
import { reportDown, type CanaryResult } from "./canaryReport";
import { listFailing } from "./checkHealth";
import { backendOf, readWorker } from "./haproxyProcess";
import { countErrors, type Tally } from "./judgeCanary";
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
import { disableChecks, markHealthy, sendCommands, setState } from "./servers";
import { PAGE_LOAD_MS, pairNodes, Successors } from "./successors";
import { waitForLastRequests, waitForQuietMoment, type Switches } from "./switchover";

/** A request in progress. */
interface Roll {
  request: RollRequest;
  /** Any node of the service. */
  node: string;
  /** The declaration that includes the arrived nodes. */
  pushed: Pushed;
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
  ) {}

  async run(
    request: RollRequest,
    previous: Pushed,
    options: Omit<NodeWaitOptions, "deadline">,
  ): Promise<CanaryResult> {
    const { arrived, leaving, deadlineMs, compareSeconds } = request;
    const names = namesOf(arrived);
    const { replaces = leaving, successors = names } = request;
    const node = [...names, ...leaving][0] ?? "";
    // Visitors do not reach this service yet.
    if (!hasBackend(previous.settings, node)) return NOTHING;
    const { drainTimeout = previous.drainTimeout, stopAfter = previous.stopAfter } = request;
    const others = previous.nodes.filter(({ name }) => !names.includes(name));
    const pushed = { ...previous, drainTimeout, stopAfter, nodes: [...others, ...arrived] };
    const deadline = Date.now() + deadlineMs - previous.drainTimeout * 1000;
    const roll = { request, node, pushed, wait: { ...options, deadline } };

    const backend = backendOf(node);
    const before = compareSeconds === undefined ? undefined : await readPagesBefore(backend);
    if (arrived.length > 0) await this.admit(roll);
    const refusals = await this.switches.end(arrived);
    const result: CanaryResult = before ? await this.compare(roll, before, replaces) : NOTHING;
    if (before && !result.worse) {
      const start = (await readWorker())?.services[backend];
      const release = { at: Date.now(), start, before: countErrors([...before.values()]) };
      pushed.versions = { ...pushed.versions, [backend]: release };
    }

    const drains = result.worse
      ? await this.drain(roll, names, replaces)
      : await this.letVisitorsFinish(roll, () => this.drain(roll, leaving, successors));
    await requireHealthy(roll);
    return {
      ...result,
      notes: [...result.notes, ...drains.notes],
      warnings: [...refusals, ...result.warnings, ...drains.warnings],
    };
  }

  /** Sends requests to the arrived nodes as soon as they pass their health check. */
  private async admit({ request, node, pushed, wait }: Roll): Promise<void> {
    const { arrived, compareSeconds, health } = request;
    const isCheckOutdated = isOutdated(healthOf(pushed.settings, node), health);
    const isTrial = compareSeconds !== undefined;
    if (!isTrial && !isCheckOutdated) {
      const worker = await readWorker();
      await this.declare(pushed, "replaced nodes");
      return waitUntilServing({ ...pushed, nodes: arrived }, worker, wait);
    }
    // HAProxy learns of a new version only once it is ready, because an unhealthy server can get requests too.
    await waitUntilHealthy(arrived, () => health, wait);
    await this.declare(pushed, "replaced nodes");
    await waitUntilApplied(arrived, wait);
    await this.reconciler.finish();
    if (isCheckOutdated) await disableChecks(namesOf(arrived));
    await markHealthy(namesOf(arrived));
  }

  /** Runs the canary check, if the request asks for it. */
  private async compare(
    { request, node, pushed, wait }: Roll,
    before: ReadonlyMap<string, Tally>,
    replaces: string[],
  ): Promise<CanaryResult> {
    const { arrived, compareSeconds: seconds, health } = request;
    if (!seconds) return NOTHING;
    const canaries = namesOf(arrived);
    const current = namesOf(pushed.nodes).filter(
      (name) => backendOf(name) === backendOf(node) && !canaries.includes(name),
    );
    const replaced = replaces.filter((name) => current.includes(name));
    const check = { canaries, current, replaced, before, seconds };
    this.paused = canaries;
    const result = await runCanary(check, this.successors, wait).finally(() => (this.paused = []));
    // Without a control group, the cause can be a dependency, and the next phase waits for it.
    if (result.worse || current.length === 0) return result;
    const failing = await listFailing(arrived, health, wait.signal);
    return failing.length > 0 ? reportDown() : result;
  }

  /** Lets visitors finish what they have begun on the leaving nodes, and then starts the drain. */
  private async letVisitorsFinish(
    { request: { leaving }, node, pushed, wait }: Roll,
    drain: () => Promise<Report>,
  ): Promise<Report> {
    if (await isSwitch(leaving)) {
      await waitForQuietMoment(leaving, pushed, wait);
      return drain();
    }
    const worker = await readWorker();
    const isSticky = pushed.settings.stickySessions && worker && isVisited(worker, backendOf(node));
    const servers = isSticky ? worker.servers : [];
    const closing = namesOf(
      servers.filter(({ name, status }) => leaving.includes(name) && status.startsWith("UP")),
    );
    if (closing.length === 0) return drain();
    this.paused = closing;
    try {
      // New visitors go to the other nodes from now on, while those who are loading a page get its assets.
      await sendCommands(closing.map((name) => setState(name, "drain")));
      await delay(PAGE_LOAD_MS, undefined, { signal: wait.signal });
      return await drain();
    } finally {
      const remaining = namesOf(await readConfigured()).filter((name) => closing.includes(name));
      await sendCommands(remaining.map((name) => setState(name, "ready"))).catch(() => undefined);
      this.paused = [];
    }
  }

  /** Takes nodes out of the balancer, moves their sticky clients, and waits for their open requests. */
  private async drain(
    { request: { deadlineMs }, node, pushed, wait }: Roll,
    gone: string[],
    staying: string[],
  ): Promise<Report> {
    const { removals } = this.reconciler;
    const moves = pairNodes(gone, staying);
    if (moves.length > 0) await this.successors.route(node, { moves }, deadlineMs);
    const nodes = pushed.nodes.filter(({ name }) => !gone.includes(name));
    const reason = `the replacement of ${gone.join(", ")}`;
    if (!(await isSwitch(gone))) {
      await this.declare({ ...pushed, nodes }, reason);
      await waitUntilDrained(removals, pushed.drainTimeout, wait);
      return reportDrains(removals, pushed.drainTimeout);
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
  if (gone.length === 0) return false;
  const names = namesOf(await readConfigured());
  return names.every((name) => gone.includes(name) || backendOf(name) !== backendOf(gone[0]));
}

/** @throws Error if the request names nodes to watch, and none of them is healthy */
async function requireHealthy({ request: { health, watched = [] }, pushed, wait }: Roll) {
  const nodes = pushed.nodes.filter(({ name }) => watched.includes(name));
  const failing = await listFailing(nodes, health, wait.signal);
  if (nodes.length > 0 && failing.length === nodes.length) {
    throw new Error(`${failing.join(", ")} stopped passing the health check`);
  }
}
