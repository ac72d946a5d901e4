/** Runs the same load and the same joins, stops and kills against the student's cluster and the finished lab. */
import { setTimeout as delay } from "node:timers/promises";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import { stopAndRemoveMatching } from "../../lib/engine/remove";
import { imageNames } from "../../lib/plan/topology";
import { sendDuring, type Exchange } from "../../tools/live/load";
import { findLab } from "../../tools/site/lab";
import type { Stack } from "../../tools/stack/stack";
import { NotYet } from "../exercises/notYet";
import type { RunningSite } from "../exercises/site";
import { Cluster, stopWithGracePeriod } from "./cluster";
import {
  EVENTS,
  formatMeasurement,
  hasSettled,
  RATE,
  saveMeasurement,
  summarizeEvents,
  WINDOW_MS,
  type EventOutcome,
} from "./measurement";
import { findTrafficProblem } from "./problems";

/** Marks the two nodes that join the finished lab. The label's value is the lab's id. */
const LABEL = "dynamic-scaling-lab.measurement";
const JOINING = ["measure1", "measure2"];
/** How long an event may last beyond its window. */
const MAX_EXTENSION_MS = 30_000;

const COMMANDS: Record<EventOutcome["command"], (node: Docker.Container) => Promise<unknown>> = {
  start: (node) => node.start(),
  stop: stopWithGracePeriod,
  kill: (node) => node.kill(),
};

/** @param joining two containers that have not been started yet */
async function runEvents(
  url: string,
  joining: Docker.Container[],
  signal: AbortSignal,
): Promise<EventOutcome[]> {
  const startedAt: number[] = [];
  const exchanges: Exchange[] = [];
  const work = async () => {
    const began = performance.now();
    const isOver = async () => hasSettled(exchanges, startedAt, performance.now() - began);
    // Give every running node time to get requests, so that it is not mistaken for a new one.
    await delay(2000, undefined, { signal });
    for (const { command, node } of EVENTS) {
      startedAt.push(performance.now() - began);
      const done = COMMANDS[command](joining[node]);
      await Promise.all([done, delay(WINDOW_MS, undefined, { signal })]);
      await poll(isOver, Boolean, { everyMs: 500, withinMs: MAX_EXTENSION_MS, signal });
    }
  };
  await sendDuring(url, () => RATE, work, exchanges);
  return summarizeEvents(exchanges, startedAt);
}

async function measureCluster(nodeCount: number, signal: AbortSignal): Promise<EventOutcome[]> {
  const cluster = await Cluster.recreate(nodeCount + JOINING.length);
  const running = cluster.extras.slice(0, nodeCount);
  const joining = cluster.extras.slice(nodeCount).map(({ container }) => container);
  await cluster.start(cluster.ha, ...running);
  await cluster.expect(() => findTrafficProblem(cluster, running));
  try {
    return await runEvents(await cluster.findUrl(), joining, signal);
  } finally {
    await cluster.restore();
  }
}

/** The joining nodes are plain containers, as from `docker run`, to match the student's cluster. */
async function measureLab(stack: Stack, signal: AbortSignal): Promise<EventOutcome[]> {
  const { id, namePrefix, network } = await findLab(stack);
  const removeJoining = () => stopAndRemoveMatching({ label: [`${LABEL}=${id}`] });
  // A measurement that was killed may have left its nodes behind.
  await removeJoining();
  try {
    const joining: Docker.Container[] = [];
    for (const name of JOINING) {
      const container = await connectDocker().createContainer({
        name: namePrefix + name,
        Hostname: name,
        Image: imageNames({ namePrefix, stack: stack.name }).webapp,
        Labels: { [LABEL]: id },
        HostConfig: { NetworkMode: network.name },
      });
      joining.push(container);
    }
    return await runEvents((await stack.readAddresses()).url, joining, signal);
  } finally {
    await removeJoining();
  }
}

/** Measures both clusters, then prints and saves the results. @returns a summary, without a full stop */
export async function measureClusterAndLab(
  { stack, nodes }: RunningSite,
  signal: AbortSignal,
): Promise<string> {
  try {
    console.log("  Measuring your cluster. This takes about a minute.");
    const cluster = await measureCluster(nodes.length, signal);
    console.log("  Measuring the finished lab.");
    const lab = await measureLab(stack, signal);
    const measurement = { at: new Date().toISOString(), nodeCount: nodes.length, cluster, lab };
    console.log(`\n${formatMeasurement(measurement)}\n`);
    const isUnused = (outcome: EventOutcome) => outcome.command === "start" && !outcome.settledMs;
    if ([...cluster, ...lab].some(isUnused)) {
      throw new NotYet("a new node got no request, so its stop or kill proves nothing");
    }
    saveMeasurement(measurement);
    const countLost = (outcomes: EventOutcome[]) =>
      outcomes.reduce((sum, { lost }) => sum + lost, 0);
    return `your cluster lost ${countLost(cluster)} requests, the finished lab ${countLost(lab)}`;
  } catch (error) {
    if (signal.aborted) throw new Error("Interrupted.", { cause: error });
    throw error;
  }
}
