import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { healthOf, renderHaproxyConfig, type ProxyNode } from "../../../lib/haproxy/render";
import { suffixOf } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { Alerts, findFullDisk } from "./alerts";
import { Certificates } from "./certificates";
import { findClosedSince } from "./closed";
import { readDrift } from "./drift";
import { readFileIfExists } from "./files";
import { backendOf, readWorker } from "./haproxyProcess";
import { readNodes } from "./nodesFolder";
import { checkHealth } from "./checkHealth";
import { readPagesBefore, runCanary } from "./canary";
import type { CanaryResult } from "./canaryReport";
import { countErrors } from "./judgeCanary";
import { paths } from "./paths";
import type {
  BalancerView,
  ClusterView,
  ConfigStatus,
  PushRequest,
  RollRequest,
} from "../../../lib/haproxy/protocol/control";
import { revisionOf, type DeclaredNode } from "../../../lib/haproxy/protocol/declaration";
import type { Views } from "../../../lib/haproxy/protocol/watch";
import { readPushed, importDeclaration, writePushed, type Pushed } from "./pushed";
import {
  type WaitProgressListener,
  type Report,
  reportDrains,
  type NodeWaitOptions,
  waitUntilApplied,
  waitUntilDrained,
  waitUntilHealthy,
  waitUntilServing,
} from "./readiness";
import { readConfigured, Reconciler } from "./reconciler";
import { queryBalancers } from "./serf";
import { enableWithoutChecks } from "./servers";
import { pairNodes, Successors } from "./successors";
import { parseViews } from "./views";
import { Broadcast } from "./broadcast";

const hasBackend = ({ others }: ProxySettings, node: string) =>
  [{ suffix: "" }, ...others].some(({ suffix }) => suffix === suffixOf(node));

/** Handles the requests that main.ts receives. */
export class Configurator {
  readonly broadcast = new Broadcast(() => this.views());
  private readonly reconciler = new Reconciler(this.broadcast);
  private readonly certificates = new Certificates((reason) => this.reconciler.reconcile(reason));
  private readonly alerts = new Alerts((settings) => this.certificates.listProblems(settings));
  private readonly successors = new Successors();
  /** Nodes that only get the requests which the canary check sends them. */
  private canaries: string[] = [];
  /** Aborts the push or roll in progress. */
  private currentRequest = new AbortController();
  private queue: Promise<unknown> = Promise.resolve();

  async start(): Promise<void> {
    await importDeclaration().catch((error: Error) => this.broadcast.reportProblem(error.message));
    const parts = [this.reconciler, this.certificates, this.alerts].map((part) => part.follow());
    await Promise.all(parts);
  }

  /**
   * Applies a new declaration. Waits until every declared node has passed a new health check, and until removed nodes
   * have no open connections.
   *
   * @returns lines for the user to see after the update
   * @throws Error if the declaration cannot be applied; the previous one is then active again
   * @throws Error if nodes do not serve at the deadline; the message contains their last health checks
   */
  push(request: PushRequest, onProgress: WaitProgressListener): Promise<Report> {
    return this.takeTurn(async (signal) => {
      const { alerts, sitePasswordHash, statsPasswordHash, tlsCertificate } = request;
      const { declaration, deadlineMs } = request;
      const wait = { deadline: Date.now() + deadlineMs, onProgress, signal };
      const previous = await readPushed();
      const secrets = { alerts, sitePasswordHash, statsPasswordHash, tlsCertificate };
      const pushed = { ...declaration, ...secrets, versions: previous?.versions };
      // Try a changed health check first, because HAProxy would stop sending requests to the nodes that fail it.
      const findCheck = (name: string) => healthOf(declaration.settings, name);
      const isNew = ({ name }: ProxyNode) =>
        previous && !isDeepStrictEqual(findCheck(name), healthOf(previous.settings, name));
      await waitUntilHealthy(declaration.nodes.filter(isNew), findCheck, wait);
      const worker = await readWorker();
      // Await nothing between the write and the reconcile, or a periodic run could apply the declaration first.
      await writePushed(pushed);
      try {
        await this.reconciler.reconcile(`Pulumi update ${revisionOf(declaration)}`, "push");
      } catch (error) {
        if (previous) {
          await writePushed(previous);
          await this.reconciler.reconcile("the push that failed", "push").catch(() => undefined);
        }
        throw error;
      }
      await waitUntilServing(pushed, worker, wait);
      await waitUntilDrained(this.reconciler.removals, pushed.drainTimeout, wait);
      if (declaration.settings.acmeServer) onProgress("waiting for the certificates", []);
      const timeout = delay(wait.deadline - Date.now(), undefined, { ref: false });
      await Promise.race([this.certificates.order(), timeout]);
      return reportDrains(this.reconciler.removals, pushed.drainTimeout);
    });
  }

  /**
   * Runs one phase of a rollout; see {@link RollRequest}. Before the first push there is nothing to do.
   *
   * @throws Error naming the arrived nodes that are not healthy at the deadline, with their last checks
   */
  roll(request: RollRequest, onProgress: WaitProgressListener): Promise<CanaryResult> {
    return this.takeTurn(async (signal) => {
      const { arrived, leaving, health, deadlineMs, compareSeconds } = request;
      const names = arrived.map(({ name }) => name);
      const { replaces = leaving, successors = names } = request;
      const previous = await readPushed();
      const node = [...names, ...leaving][0] ?? "";
      // Visitors do not reach this service yet.
      if (previous === undefined || !hasBackend(previous.settings, node))
        return { notes: [], warnings: [] };
      const { drainTimeout = previous.drainTimeout, stopAfter = previous.stopAfter } = request;
      const others = previous.nodes.filter(({ name }) => !names.includes(name));
      const pushed = { ...previous, drainTimeout, stopAfter, nodes: [...others, ...arrived] };
      const deadline = Date.now() + deadlineMs - previous.drainTimeout * 1000;
      const wait = { deadline, onProgress, signal };
      const backend = backendOf(node);
      const before = compareSeconds === undefined ? undefined : await readPagesBefore(backend);
      if (arrived.length > 0) await this.admit(pushed, arrived, health, wait);

      let result: CanaryResult = { notes: [], warnings: [] };
      if (before && compareSeconds) {
        const current = others
          .map(({ name }) => name)
          .filter((name) => backendOf(name) === backend);
        const replaced = replaces.filter((name) => current.includes(name));
        const check = { canaries: names, current, replaced, before, seconds: compareSeconds };
        this.canaries = names;
        result = await runCanary(check, this.successors, wait).finally(() => (this.canaries = []));
      }
      if (before && !result.worse) {
        const start = (await readWorker())?.services[backend];
        const release = { at: Date.now(), start, before: countErrors([...before.values()]) };
        pushed.versions = { ...pushed.versions, [backend]: release };
      }

      const gone = result.worse ? names : leaving;
      const staying = result.worse ? replaces : successors;
      const moves = pairNodes(gone, staying);
      if (moves.length > 0) await this.successors.route(node, { moves }, deadlineMs);
      const nodes = pushed.nodes.filter(({ name }) => !gone.includes(name));
      await this.declare({ ...pushed, nodes }, `the replacement of ${gone.join(", ")}`);
      await waitUntilDrained(this.reconciler.removals, drainTimeout, wait);
      const { notes, warnings } = reportDrains(this.reconciler.removals, drainTimeout);
      return {
        ...result,
        notes: [...result.notes, ...notes],
        warnings: [...result.warnings, ...warnings],
      };
    });
  }

  /**
   * Sends requests to the arrived nodes as soon as they pass their health check.
   *
   * @param pushed the declaration that includes these nodes
   */
  private async admit(
    pushed: Pushed,
    arrived: DeclaredNode[],
    health: HealthCheck,
    wait: NodeWaitOptions,
  ) {
    const isCheckOutdated = !isDeepStrictEqual(health, healthOf(pushed.settings, arrived[0].name));
    if (isCheckOutdated) await waitUntilHealthy(arrived, () => health, wait);
    const worker = await readWorker();
    await this.declare(pushed, "replaced nodes");
    if (!isCheckOutdated) return waitUntilServing({ ...pushed, nodes: arrived }, worker, wait);
    await waitUntilApplied(arrived, wait);
    await this.reconciler.finish();
    await enableWithoutChecks(arrived.map(({ name }) => name));
  }

  /**
   * Aborts the previous push or roll, waits for it, and then does the work. An update sends its requests one after the
   * other, so a request that is still running belongs to an update that failed or was interrupted.
   */
  private takeTurn<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.currentRequest.abort(new Error("a newer update has begun"));
    this.currentRequest = new AbortController();
    const { signal } = this.currentRequest;
    const previous = this.queue.catch(() => undefined);
    const done = previous.then(() => {
      signal.throwIfAborted();
      this.reconciler.removals.cutRequests.clear();
      this.reconciler.removals.endedStreams.clear();
      return work(signal);
    });
    this.queue = done;
    return done;
  }

  /**
   * Tries a health check on the nodes of the main service.
   *
   * @throws Error naming the nodes whose responses fail the check
   */
  async check(health: HealthCheck): Promise<void> {
    const allNodes = await readNodes(paths.nodes);
    const nodes = allNodes.filter(({ name }) => suffixOf(name) === "");
    const failures = await Promise.all(nodes.map((node) => checkHealth(node, health)));
    // A node that does not respond is not reported, because it also fails the current check.
    const failing = failures.flatMap((failure, i) =>
      failure?.status ? `${nodes[i].name}: ${failure.reason}` : [],
    );
    if (failing.length > 0) throw new Error(failing.join(", "));
  }

  private async declare(pushed: Pushed, reason: string): Promise<void> {
    await writePushed(pushed);
    await this.reconciler.reconcile(reason, "roll");
  }

  /** Compares haproxy.cfg and the running HAProxy with the configuration that the declaration renders to. */
  async status(): Promise<ConfigStatus> {
    const live = await readFileIfExists(paths.config);
    try {
      const pushed = await readPushed();
      if (pushed === undefined) throw new Error("nothing has been pushed yet");
      const { template, settings, nodes } = pushed;
      const current = await readNodes(paths.nodes);
      const declared = nodes.filter(({ name }) => current.some((node) => node.name === name));
      return {
        declared: renderHaproxyConfig(template, settings, declared),
        expected: renderHaproxyConfig(template, settings, current),
        live,
        // Certificate problems count as drift, so that the next `up --refresh` pushes and orders again.
        runtime: [...(await this.drift()), ...(await this.certificates.listProblems(settings))],
      };
    } catch (error) {
      return { live, runtime: [(error as Error).message] };
    }
  }

  /** The nodes as each part of the balancer sees them. */
  async cluster(): Promise<ClusterView> {
    const [views, worker, runtime] = await Promise.all([this.views(), readWorker(), this.drift()]);
    return { ...views, servers: worker?.servers, runtime, disk: await findFullDisk() };
  }

  /** What each balancer of a Swarm serves, including this one. */
  async balancers(): Promise<BalancerView[]> {
    return parseViews(await queryBalancers("serving"));
  }

  private async views(): Promise<Views> {
    const [pushed, nodes, file] = await Promise.all([
      readPushed(),
      readNodes(paths.nodes),
      readConfigured(),
    ]);
    const { others = [] } = pushed?.settings ?? {};
    return {
      declared: pushed?.nodes ?? [],
      healthPath: pushed?.settings.health.path,
      closedSince: findClosedSince(),
      healthPaths: Object.fromEntries(others.map(({ suffix, health }) => [suffix, health.path])),
      certificates: pushed && (await this.certificates.listProblems(pushed.settings)),
      members: this.reconciler.members,
      changed: this.reconciler.changes.read(),
      nodes,
      file,
    };
  }

  private async drift(): Promise<string[]> {
    await this.reconciler.finish();
    return readDrift((await readConfigured()).filter(({ name }) => !this.canaries.includes(name)));
  }
}
