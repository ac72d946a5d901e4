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
import { readIfThere } from "./files";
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
  type Progress,
  type Report,
  reportDrains,
  type Wait,
  waitUntilApplied,
  waitUntilDrained,
  waitUntilHealthy,
  waitUntilServing,
} from "./readiness";
import { readConfigured, Reconciler } from "./reconciler";
import { queryBalancers } from "./serf";
import { useUnchecked } from "./servers";
import { pairNodes, Successors } from "./successors";
import { parseViews } from "./views";
import { Broadcast } from "./broadcast";

const hasBackend = ({ others }: ProxySettings, node: string) =>
  [{ suffix: "" }, ...others].some(({ suffix }) => suffix === suffixOf(node));

/** Does the work for the requests that main.ts receives. */
export class Configurator {
  readonly broadcast = new Broadcast(() => this.views());
  private readonly reconciler = new Reconciler(this.broadcast);
  private readonly certificates = new Certificates((reason) => this.reconciler.reconcile(reason));
  private readonly alerts = new Alerts((settings) => this.certificates.listProblems(settings));
  private readonly successors = new Successors();
  /** Nodes that only get the requests which the canary check sends them. */
  private canaries: string[] = [];
  /** Ends the push or the roll that is under way. */
  private current = new AbortController();
  private last: Promise<unknown> = Promise.resolve();

  async start(): Promise<void> {
    await importDeclaration().catch((error: Error) => this.broadcast.complain(error.message));
    const parts = [this.reconciler, this.certificates, this.alerts].map((part) => part.follow());
    await Promise.all(parts);
  }

  /**
   * Applies a new declaration. Waits until HAProxy has passed a new health check of every declared node, and until
   * removed nodes have no open connections.
   *
   * @returns lines that a person should see after the update
   * @throws Error if the declaration cannot be applied; the previous one is then active again
   * @throws Error if nodes do not serve at the deadline; the message contains their last health checks
   */
  push(request: PushRequest, onProgress: Progress): Promise<Report> {
    return this.takeTurn(async (signal) => {
      const { alerts, sitePasswordHash, statsPasswordHash, tlsCertificate } = request;
      const { declaration, deadlineMs } = request;
      const wait = { deadline: Date.now() + deadlineMs, onProgress, signal };
      const previous = await readPushed();
      const secrets = { alerts, sitePasswordHash, statsPasswordHash, tlsCertificate };
      const pushed = { ...declaration, ...secrets, versions: previous?.versions };
      // HAProxy would send no requests to the nodes that do not pass a new health check.
      const findCheck = (name: string) => healthOf(declaration.settings, name);
      const isNew = ({ name }: ProxyNode) =>
        previous && !isDeepStrictEqual(findCheck(name), healthOf(previous.settings, name));
      await waitUntilHealthy(declaration.nodes.filter(isNew), findCheck, wait);
      const worker = await readWorker();
      // Nothing waits between these two. Otherwise, a regular check could apply the declaration first.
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
      const late = delay(wait.deadline - Date.now(), undefined, { ref: false });
      await Promise.race([this.certificates.order(), late]);
      return reportDrains(this.reconciler.removals, pushed.drainTimeout);
    });
  }

  /**
   * Does one phase of a rollout; see {@link RollRequest}. Before the first push there is nothing to do.
   *
   * @throws Error naming the arrived nodes that are not healthy at the deadline, with their last checks
   */
  roll(request: RollRequest, onProgress: Progress): Promise<CanaryResult> {
    return this.takeTurn(async (signal) => {
      const { arrived, leaving, health, deadlineMs, compareSeconds } = request;
      const names = arrived.map(({ name }) => name);
      const { replaces = leaving, successors = names } = request;
      const last = await readPushed();
      const node = [...names, ...leaving][0] ?? "";
      // Visitors do not reach this service yet.
      if (last === undefined || !hasBackend(last.settings, node))
        return { notes: [], warnings: [] };
      const { drainTimeout = last.drainTimeout, stopAfter = last.stopAfter } = request;
      const others = last.nodes.filter(({ name }) => !names.includes(name));
      const pushed = { ...last, drainTimeout, stopAfter, nodes: [...others, ...arrived] };
      const deadline = Date.now() + deadlineMs - last.drainTimeout * 1000;
      const wait = { deadline, onProgress, signal };
      const backend = backendOf(node);
      const before = compareSeconds === undefined ? undefined : await readPagesBefore(backend);
      if (arrived.length > 0) await this.admit(pushed, arrived, health, wait);

      let result: CanaryResult = { notes: [], warnings: [] };
      if (before && compareSeconds) {
        const current = others.map(({ name }) => name).filter((it) => backendOf(it) === backend);
        const replaced = replaces.filter((name) => current.includes(name));
        const trial = { canaries: names, current, replaced, before, seconds: compareSeconds };
        this.canaries = names;
        result = await runCanary(trial, this.successors, wait).finally(() => (this.canaries = []));
      }
      if (before && !result.worse) {
        const start = (await readWorker())?.services[backend];
        const release = { at: Date.now(), start, before: countErrors([...before.values()]) };
        pushed.versions = { ...pushed.versions, [backend]: release };
      }

      const [gone, staying] = result.worse ? [names, replaces] : [leaving, successors];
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

  /** Sends requests to the arrived nodes as soon as they pass their health check. @param pushed has these nodes */
  private async admit(pushed: Pushed, arrived: DeclaredNode[], health: HealthCheck, wait: Wait) {
    const isCheckOutdated = !isDeepStrictEqual(health, healthOf(pushed.settings, arrived[0].name));
    if (isCheckOutdated) await waitUntilHealthy(arrived, () => health, wait);
    const worker = await readWorker();
    await this.declare(pushed, "replaced nodes");
    if (!isCheckOutdated) return waitUntilServing({ ...pushed, nodes: arrived }, worker, wait);
    await waitUntilApplied(arrived, wait);
    await this.reconciler.finish();
    await useUnchecked(arrived.map(({ name }) => name));
  }

  /**
   * Does the work after the previous push or roll has ended. That one only ends early if its update has failed or was
   * interrupted, because one update makes its requests one after the other.
   */
  private takeTurn<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.current.abort(new Error("a newer update has begun"));
    const { signal } = (this.current = new AbortController());
    const previous = this.last.catch(() => undefined);
    const done = previous.then(() => {
      signal.throwIfAborted();
      this.reconciler.removals.cutRequests.clear();
      this.reconciler.removals.endedStreams.clear();
      return work(signal);
    });
    this.last = done;
    return done;
  }

  /** @throws Error that names the nodes whose answers do not pass this health check of the service that visitors open */
  async check(health: HealthCheck): Promise<void> {
    const all = await readNodes(paths.nodes);
    const nodes = all.filter(({ name }) => suffixOf(name) === "");
    const results = await Promise.all(nodes.map((node) => checkHealth(node, health)));
    // A node that does not answer is not reported, because it also fails the present check.
    const failing = results.flatMap((it, i) =>
      it?.status ? `${nodes[i].name}: ${it.reason}` : [],
    );
    if (failing.length > 0) throw new Error(failing.join(", "));
  }

  private async declare(pushed: Pushed, reason: string): Promise<void> {
    await writePushed(pushed);
    await this.reconciler.reconcile(reason, "roll");
  }

  /** Compares haproxy.cfg and the running HAProxy with what the configurator makes of the declaration. */
  async status(): Promise<ConfigStatus> {
    const live = await readIfThere(paths.config);
    try {
      const pushed = await readPushed();
      if (pushed === undefined) throw new Error("nothing has been pushed yet");
      const { template, settings, nodes } = pushed;
      const present = await readNodes(paths.nodes);
      const declared = nodes.filter(({ name }) => present.some((node) => node.name === name));
      return {
        declared: renderHaproxyConfig(template, settings, declared),
        expected: renderHaproxyConfig(template, settings, present),
        live,
        // With these, the next `up --refresh` has something to do, and orders again.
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
