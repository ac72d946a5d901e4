/** Reads the running site, once or continuously, and builds its model. */
import { setTimeout as delay } from "node:timers/promises";
import { findCrashSince } from "../../hosting/compose/crashes";
import { connectDocker } from "../../lib/engine/connect";
import { ignoreAbort, ignoreEngineError, reportedElsewhere } from "../../lib/engine/errors";
import { readLastLoggedError } from "../../lib/engine/logs";
import { watchConfigurator } from "../../lib/haproxy/client";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { readCluster } from "../../lib/checks/readCluster";
import { findLab, findLabIfRunning, requireBalancer } from "./lab";
import { followTimes } from "../live/containerTimes";
import { HISTORY_MS, Recorder, type LiveSnapshot } from "../live/recorder";
import { buildSiteModel, listUnexplained, type LabModel } from "./siteModel";
import type { SiteInventory } from "./inventory";
import { listUnboundPorts } from "./unboundPorts";
import type { Stack } from "../stack/stack";

const POLL_EVERY_MS = 250;
const RECONNECT_AFTER_MS = 500;

/** @throws if the stack has no site on this engine, if no balancer runs, or if the balancer does not respond */
export async function readModel(stack: Stack, { probesPorts = false } = {}): Promise<LabModel> {
  const lab = await findLab(stack);
  const balancer = requireBalancer(lab);
  const cluster = await readCluster(balancer);
  const model = await buildModelWithLogs(lab, cluster);
  // If HAProxy does not run, that is the problem to report.
  if (probesPorts && cluster.servers)
    model.problems.push(...(await listUnboundPorts(stack, balancer.id)));
  return model;
}

/**
 * Follows a site through updates and restarts of the balancer.
 *
 * @param onSnapshot receives the current snapshot several times per second
 * @param signal stops following
 * @throws if the stack has no site on this engine
 */
export async function followLab(
  stack: Stack,
  onSnapshot: (snapshot: LiveSnapshot) => void,
  signal: AbortSignal,
): Promise<void> {
  let lab = await findLab(stack);
  const recorder = new Recorder();
  const pause = (ms: number) => delay(ms, undefined, { signal }).catch(ignoreAbort);
  /** Reconnects after the balancer or the engine has restarted. Errors are ignored, because the snapshot shows them. */
  const keepListening = async (listen: () => Promise<unknown>) => {
    while (!signal.aborted) {
      await listen().catch(reportedElsewhere);
      await pause(RECONNECT_AFTER_MS);
    }
  };
  const listenToBalancer = async () => {
    const { id } = requireBalancer(lab);
    await watchConfigurator(id, (reply) => recorder.recordReply(reply), signal);
  };
  const times = new Map<string, number>();
  const findTime = (name: string) =>
    times.get(lab.containers.find((container) => container.name === name)?.id ?? "");
  const listening = Promise.all([
    keepListening(() => listenToBalancer().finally(() => recorder.discardCurrent())),
    keepListening(() => followTimes(times, Date.now() - HISTORY_MS, signal)),
  ]);
  while (!signal.aborted) {
    // The containers are read after the balancer's view, so that each node in the view has its container.
    const cluster = recorder.readCluster();
    lab = (await findLabIfRunning(stack)) ?? { ...lab, containers: [] };
    if (!recorder.isConnecting()) {
      onSnapshot(recorder.buildSnapshot(await buildModelWithLogs(lab, cluster), findTime));
    }
    await pause(POLL_EVERY_MS);
  }
  await listening;
}

/** Builds the model, and adds the last logged error of each failing node for which no other reason is known. */
async function buildModelWithLogs(
  inventory: SiteInventory,
  cluster?: ClusterView,
): Promise<LabModel> {
  const lab = await addRestartCounts(inventory, cluster);
  // A task has no container until it starts.
  const local = listUnexplained(lab, cluster).filter(
    ({ container }) => container.id !== "" && !container.isElsewhere,
  );
  const logErrors = local.map(async ({ container, node }) => {
    // If a node with a gossip agent is not in haproxy.cfg, the agent is the reason.
    const process = node.details.cfg === "-" ? "serf" : "app";
    const log = connectDocker().getContainer(container.id);
    return [node.name, await readLastLoggedError(log, process)] as const;
  });
  const lastErrors = Object.fromEntries(await Promise.all(logErrors));
  const services = (lab.services ?? []).map(async (service) => ({
    ...service,
    crash: await findCrashSince(service.id, service.status, lab.checkedAt),
  }));
  return buildSiteModel({ ...lab, services: await Promise.all(services) }, cluster, lastErrors);
}

/** Between two crashes, Docker lists a node like one that has only just been started. */
async function addRestartCounts(lab: SiteInventory, cluster?: ClusterView): Promise<SiteInventory> {
  const starting = buildSiteModel(lab, cluster).nodes.filter(({ state }) => state === "starting");
  const containers = lab.containers.map(async (container) => {
    if (container.task || !starting.some(({ name }) => name === container.name)) return container;
    const info = await connectDocker()
      .getContainer(container.id)
      .inspect()
      .catch(ignoreEngineError);
    return { ...container, restartCount: info?.RestartCount };
  });
  return { ...lab, containers: await Promise.all(containers) };
}
