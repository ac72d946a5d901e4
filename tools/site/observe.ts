/** Reads the running site, once or continuously, and builds its model. */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { findCrashSince } from "../../hosting/compose/crashes";
import { readCluster } from "../../lib/checks/readCluster";
import { ignoreAbort, reportedElsewhere } from "../../lib/engine/errors";
import { poll } from "../../lib/engine/poll";
import { watchConfigurator } from "../../lib/haproxy/client";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import type { UpdateReport } from "../../lib/haproxy/protocol/update";
import { diagnose } from "../../lib/status/diagnose";
import { nameAsMembers } from "../../lib/status/nodes";
import { assessUpdate, isRunning } from "../../lib/status/update";
import { followTimes } from "../live/containerTimes";
import { HISTORY_MS } from "../live/history";
import { Recorder, type LiveSnapshot } from "../live/recorder";
import { isDead } from "../stack/lock";
import type { Stack } from "../stack/stack";
import type { SiteInventory } from "./inventory";
import { findLab, requireBalancer } from "./lab";
import { buildSiteModel, type LabModel } from "./siteModel";
import { lacksBalancer } from "./story";
import { listUnboundPorts } from "./unboundPorts";

const POLL_EVERY_MS = 250;
const RECONNECT_AFTER_MS = 500;
/** How long `status` tries to read the balancer and the engine within the same step of an update. */
const STEADY_WITHIN_MS = 3000;
/** A pause that takes this long means that this process was suspended. */
const SUSPENDED_MS = 2000;

/** The engine and the balancer cannot be read at the same instant. They fit together if the update has not moved on. */
const isSameStep = (a?: UpdateReport, b?: UpdateReport) =>
  isDeepStrictEqual({ ...a, canary: undefined }, { ...b, canary: undefined });

/**
 * @throws if the stack has no site on this engine; unless an update runs, also if no balancer runs, or if it does not
 *   respond
 */
export async function readModel(stack: Stack, { probesPorts = false } = {}): Promise<LabModel> {
  let previous: UpdateReport | undefined;
  const read = async () => {
    const lab = await findLab(stack);
    const cluster = await readBalancer(lab);
    const model = await buildModel(lab, cluster, cluster?.update);
    const isInMotion = isRunning(model.update) || lab.isLocked;
    const isSteady = !isInMotion || isSameStep(previous, cluster?.update);
    previous = cluster?.update;
    return { isSteady, lab, model };
  };
  const options = { everyMs: 0, withinMs: STEADY_WITHIN_MS };
  const { lab, model } = await poll(read, ({ isSteady }) => isSteady, options);
  // If HAProxy does not run, that is the problem to report. During an update, the state can have the previous ports.
  if (probesPorts && !lacksBalancer(model) && !isRunning(model.update) && !lab.isLocked)
    model.problems.push(...(await listUnboundPorts(stack, requireBalancer(lab).id)));
  return model;
}

async function readBalancer(lab: SiteInventory): Promise<ClusterView | undefined> {
  try {
    return await readCluster(requireBalancer(lab));
  } catch (error) {
    if (!lab.isLocked) throw error;
    return undefined;
  }
}

export interface SiteFollower {
  /** Receives the current snapshot several times per second. */
  onSnapshot: (snapshot: LiveSnapshot) => void;
  /** Called instead while the site is gone, or the engine or Pulumi's state cannot be read. */
  onUnreadable: (reason: string) => void;
}

/**
 * Follows a site through updates and restarts of the balancer.
 *
 * @param signal stops following
 * @throws if the stack has no site on this engine
 */
export async function followLab(
  stack: Stack,
  { onSnapshot, onUnreadable }: SiteFollower,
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

  let wasUpdating = false;
  /** @returns undefined if the parts of the site were not read in the same step of an update */
  const readSteadyModel = async () => {
    if (recorder.isConnecting()) return undefined;
    // The containers are read after the balancer's view, so that each node in the view has its container.
    const cluster = recorder.readCluster();
    const { report } = recorder;
    lab = await findLab(stack);
    const model = await buildModel(lab, cluster, report);
    const hasUpdateEnded = wasUpdating && !isRunning(model.update);
    wasUpdating = isRunning(model.update);
    // The update has changed what the state says about the services and the commits.
    if (hasUpdateEnded) stack.discardState();
    const isStale = hasUpdateEnded || !isSameStep(report, recorder.report);
    return isStale ? undefined : model;
  };
  while (!signal.aborted) {
    const model = await readSteadyModel().catch(({ message }: Error) => {
      if (!signal.aborted) onUnreadable(message);
    });
    if (model) onSnapshot(recorder.buildSnapshot(model, findTime));
    const pausedAt = Date.now();
    await pause(POLL_EVERY_MS);
    // The replies that have piled up are read first, or the balancer would look silent.
    if (Date.now() - pausedAt > SUSPENDED_MS) await pause(POLL_EVERY_MS);
  }
  await listening;
}

/** Builds the model, with what the containers themselves say about their crashes. */
async function buildModel(
  lab: SiteInventory,
  cluster?: ClusterView,
  report?: UpdateReport,
): Promise<LabModel> {
  const isSenderDead = report && isDead(report.sender);
  const update = assessUpdate(report, { isLocked: lab.isLocked, isSenderDead });
  const containers = nameAsMembers(lab.containers, cluster);
  // The cause of a failed update can be a node that serves between its crashes.
  const healthyAt = update?.state === "failed" ? update.startedAt : undefined;
  const site = await diagnose({ stack: lab.stack, containers, cluster, update, healthyAt });
  const services = (lab.services ?? []).map(async (service) => ({
    ...service,
    crash: await findCrashSince(service.id, service.status, lab.checkedAt),
  }));
  return buildSiteModel({ ...lab, ...site, services: await Promise.all(services) });
}
