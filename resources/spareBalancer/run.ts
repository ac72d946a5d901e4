/** Runs one spare balancer beside the running one, until it has passed or failed. */
import type Docker from "dockerode";
import { ignoreNotFound } from "../../lib/engine/connect";
import { formatLog } from "../../lib/engine/logs";
import { poll } from "../../lib/engine/poll";
import { callConfigurator } from "../../lib/haproxy/client";
import type { ControlRequest } from "../../lib/haproxy/protocol/control";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import type { ServerStatus } from "../../lib/haproxy/serverStatus";
import { withDefaults, type Inputs } from "../../lib/provider/containers/properties";
import type { Context } from "../../lib/provider/resourceType";
import { SpareContainer } from "./container";
import { isolateContainer, isolateDeclaration } from "./isolate";
import { NodeJudge } from "./judge";

/** What a spare balancer runs. */
export interface Candidate {
  args: Inputs;
  declaration: Declaration;
  tlsCertificate?: string;
}

export interface SpareFailure {
  /** What has to work, in this order. */
  stage: "container" | "haproxy" | "nodes";
  /** One or more lines. */
  cause: string;
  /** The first node that has failed its health check. */
  node?: string;
  /** The failing nodes, if they have all timed out in the running balancer too. */
  timedOut?: string[];
}

const POLL_MS = 200;
const RESPONDS_WITHIN_MS = 5000;

/** A spare balancer that exits is removed at once, so a missing container is no error. */
const send = (balancer: string, request: ControlRequest, { signal }: Context) =>
  callConfigurator(balancer, request, { signal }).catch(ignoreNotFound);

/** The servers of a balancer; undefined unless its configurator and HAProxy run. */
export async function readServers(
  balancer: string,
  context: Context,
): Promise<ServerStatus[] | undefined> {
  const outcome = await send(balancer, { do: "cluster" }, context);
  return outcome && "done" in outcome ? outcome.cluster?.servers : undefined;
}

/** One request can fail while a busy balancer reloads, and that must not skip the check. */
export async function isHaproxyRunning(balancer: string, context: Context): Promise<boolean> {
  const limits = { everyMs: POLL_MS, withinMs: RESPONDS_WITHIN_MS, signal: context.signal };
  return (await poll(() => readServers(balancer, context), Boolean, limits)) !== undefined;
}

/** A container's address in each of its networks. */
function listAddresses(info?: Docker.ContainerInspectInfo): Map<string, string> {
  const networks = Object.entries(info?.NetworkSettings.Networks ?? {});
  return new Map(networks.map(([name, { IPAddress }]) => [name, IPAddress]));
}

/**
 * @returns undefined if the candidate has passed
 * @throws Error if something else has ended the spare balancer, so that the change is neither blamed nor deployed
 */
export async function runSpare(
  candidate: Candidate,
  running: Docker.ContainerInspectInfo,
  context: Context,
): Promise<SpareFailure | undefined> {
  const spare = new SpareContainer();
  try {
    const failure = await startAndWatch(spare, candidate, running, context);
    // A container that fails while it is created is removed by force, which looks like a kill.
    if (failure && failure.stage !== "container" && (await spare.wasKilled())) {
      throw new Error(
        `the spare balancer was stopped during its check, so ${running.Name.slice(1)} and its haproxy.cfg stay as they are.\n` +
          "That says nothing about the change. To check it again: npx pulumi up",
      );
    }
    return failure;
  } finally {
    await spare.remove();
  }
}

async function startAndWatch(
  spare: SpareContainer,
  candidate: Candidate,
  running: Docker.ContainerInspectInfo,
  context: Context,
): Promise<SpareFailure | undefined> {
  const held = listAddresses(running);
  const args = withDefaults(isolateContainer(candidate.args, [...held.values()]));
  try {
    await spare.start(args, context.signal);
  } catch (error) {
    // A bug in this program must not count as a failure of the spare balancer, which can end in a mere warning.
    if (context.signal.aborted || error instanceof TypeError) throw error;
    const cause = `Docker cannot start the container: ${(error as Error).message.trim()}`;
    return { stage: "container", cause };
  }
  const own = listAddresses(await spare.inspect());
  const moved = new Map(
    [...held].map(([network, address]) => [address, own.get(network) ?? address]),
  );
  const declaration = isolateDeclaration(candidate.declaration, moved);
  return watchSpare(spare, { ...candidate, declaration }, running.Id, context);
}

async function watchSpare(
  spare: SpareContainer,
  { declaration, tlsCertificate }: Candidate,
  running: string,
  context: Context,
): Promise<SpareFailure | undefined> {
  const deadline = Date.now() + 1000 * context.timeoutSeconds;
  /** Polls until there is a result, the spare balancer is broken, or the time is up. */
  async function waitFor<T>(read: () => Promise<T | undefined>): Promise<T | undefined> {
    const attempt = async () => {
      const result = await read();
      return { result, isFinal: result !== undefined || (await spare.isBroken()) };
    };
    const limits = { everyMs: POLL_MS, withinMs: deadline - Date.now(), signal: context.signal };
    return (await poll(attempt, ({ isFinal }) => isFinal, limits)).result;
  }
  const failToStart = (): SpareFailure => ({
    stage: "haproxy",
    cause: ["HAProxy does not run.", ...formatLog("the spare balancer", spare.lastLines)].join(
      "\n",
    ),
  });

  // Without time to wait, the configurator applies the declaration, and reports its deadline.
  const request = { do: "push", declaration, tlsCertificate, deadlineMs: 0 } as const;
  const pushed = await waitFor(async () => {
    const outcome = await send(spare.id, request, context);
    return outcome && "unavailable" in outcome ? undefined : outcome;
  });
  if (!pushed) return failToStart();
  // A push can also fail because HAProxy is just starting. The configurator has then waited for it.
  const isRefused = "refused" in pushed && !pushed.refused.startsWith("not serving ");
  if (isRefused && !(await readServers(spare.id, context))) {
    return { stage: "haproxy", cause: pushed.refused };
  }

  const nodes = new NodeJudge(declaration);
  let servers: ServerStatus[] | undefined;
  const verdict = await waitFor(async () => {
    servers = await readServers(spare.id, context);
    // The running balancer can miss a request while it reloads.
    const current = servers && (await readServers(running, context));
    const result = current && nodes.judge(servers!, current, Date.now());
    return result === "waiting" ? undefined : result;
  });
  if (verdict === "passed") return undefined;
  if (!servers) return failToStart();
  return {
    stage: "nodes",
    cause: nodes.explain(),
    node: nodes.listFailing()[0],
    timedOut: nodes.listTimedOut(),
  };
}
