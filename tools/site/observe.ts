/** Reads the running site, once or continuously, and builds its model. */
import { setTimeout as delay } from "node:timers/promises";
import { findCrashSince } from "../../hosting/compose/crashes";
import { connectDocker } from "../../lib/engine/connect";
import { ignoreAbort, reportedElsewhere } from "../../lib/engine/errors";
import { readLastLoggedError } from "../../lib/engine/logs";
import { watchConfigurator } from "../../lib/haproxy/client";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { readCluster } from "../../lib/checks/readCluster";
import type { VisitorPort } from "../../lib/haproxy/visitorPorts";
import { isReachable, readListeners } from "../../rollout/resources/health/listeners";
import { findLab, findLabIfRunning, requireBalancer } from "./lab";
import { followTimes } from "../live/containerTimes";
import { HISTORY_MS, Recorder, type LiveSnapshot } from "../live/recorder";
import { buildSiteModel, listUnexplained, type LabModel } from "./siteModel";
import type { SiteInventory } from "./inventory";
import type { Stack } from "../stack/stack";

const POLL_EVERY_MS = 250;
const RECONNECT_AFTER_MS = 500;
/** Reading the ports starts a process in the balancer, which is too slow for each snapshot. */
const READ_PORTS_EVERY_MS = 5000;
const READ_PORTS_WITHIN_MS = 10_000;

/** @throws if the stack has no site on this engine, if no balancer runs, or if the balancer does not respond */
export async function readModel(stack: Stack): Promise<LabModel> {
  const lab = await findLab(stack);
  const cluster = await readCluster(requireBalancer(lab));
  return buildModelWithLogs(
    { ...lab, unboundPorts: await listUnboundPorts(lab, cluster) },
    cluster,
  );
}

/** Reads the sockets inside the balancer, because Docker accepts connections on a published port in any case. */
async function listUnboundPorts(lab: SiteInventory, cluster?: ClusterView): Promise<VisitorPort[]> {
  // If HAProxy does not run, that is the problem to report.
  if (!cluster?.servers) return [];
  const balancer = connectDocker().getContainer(requireBalancer(lab).id);
  const listeners = await readListeners(balancer, AbortSignal.timeout(READ_PORTS_WITHIN_MS));
  const { visitorPorts = [] } = lab;
  return listeners ? visitorPorts.filter(({ port }) => !isReachable(listeners, port)) : [];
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
  let unboundPorts: VisitorPort[] = [];
  const readPorts = async () => {
    const cluster = recorder.readCluster();
    unboundPorts = await listUnboundPorts(lab, cluster);
    if (cluster) await pause(READ_PORTS_EVERY_MS);
  };
  const times = new Map<string, number>();
  const findTime = (name: string) =>
    times.get(lab.containers.find((container) => container.name === name)?.id ?? "");
  const listening = Promise.all([
    keepListening(() => listenToBalancer().finally(() => recorder.discardCurrent())),
    keepListening(() => followTimes(times, Date.now() - HISTORY_MS, signal)),
    keepListening(readPorts),
  ]);
  while (!signal.aborted) {
    // The containers are read after the balancer's view, so that each node in the view has its container.
    const cluster = recorder.readCluster();
    lab = (await findLabIfRunning(stack)) ?? { ...lab, containers: [] };
    if (!recorder.isConnecting()) {
      const model = await buildModelWithLogs({ ...lab, unboundPorts }, cluster);
      onSnapshot(recorder.buildSnapshot(model, findTime));
    }
    await pause(POLL_EVERY_MS);
  }
  await listening;
}

/** Builds the model, and adds the last logged error of each failing node for which no other reason is known. */
async function buildModelWithLogs(lab: SiteInventory, cluster?: ClusterView): Promise<LabModel> {
  const local = listUnexplained(lab, cluster).filter(({ container }) => !container.isElsewhere);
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
