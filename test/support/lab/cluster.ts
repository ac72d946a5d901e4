/** Compares the running containers of a lab with Serf, /nodes, haproxy.cfg and HAProxy. */
import { deepStrictEqual } from "node:assert";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { toNodeName } from "../../../lib/engine/manualNodes";
import { ROLE_LABEL, STACK_LABEL } from "../../../lib/engine/labels";
import { planTopology } from "../../../lib/plan/planTopology";
import { guardHostPorts } from "../../../lib/checks/localNetwork";
import { renderHaproxyConfig, sortNodes, type ProxyNode } from "../../../lib/haproxy/render";
import { readTemplate } from "../../../lib/haproxy/template";
import { poll } from "../../../lib/engine/poll";
import type { LabCheckout } from "./checkout";
import {
  CONFIG_PATH,
  configOf,
  inContainer,
  EVENTUALLY_TIMEOUT_MS,
  runningServers,
} from "./observe";

const POLL_INTERVAL_MS = 200;

/** The nodes of a lab according to each source. `running` determines all other values. */
export interface NodesBySource {
  /** Nodes whose containers run and are not paused. */
  running: string[];
  members: string[];
  folder: string[];
  servers: string[];
  /** haproxy.cfg on disk. */
  file: string;
}

interface Comparison {
  actual: NodesBySource;
  /** The correct values for the running containers. */
  wanted: NodesBySource;
}

/** Lists the running nodes on the engine, both declared and manually added. */
export async function listRunningNodes(lab: LabCheckout): Promise<ProxyNode[]> {
  const filters = { label: [`${STACK_LABEL}=${lab.stack}`], status: ["running"] };
  const containers = await lab.host.engine.listContainers({ filters });
  const network = `${lab.config.namePrefix}heig`;
  const nodes = containers
    .filter(({ Labels }) => [undefined, "backend"].includes(Labels[ROLE_LABEL]))
    .map(({ Labels, Names, NetworkSettings }) => ({
      name: toNodeName(Labels, Names[0].slice(1), String(lab.config.namePrefix)),
      address: NetworkSettings.Networks[network].IPAddress,
      port: 3000,
    }));
  return sortNodes(nodes);
}

/** Runs an update only if another number of nodes is running. */
export async function ensureNodeCount(lab: LabCheckout, nodeCount: number): Promise<void> {
  if ((await listRunningNodes(lab)).length !== nodeCount) await lab.scale(nodeCount);
}

/** Renders haproxy.cfg for these nodes with the template in the lab's copy. */
function renderConfig(lab: LabCheckout, nodes: readonly ProxyNode[]): string {
  const template = readTemplate(lab.folder);
  const { balancer } = guardHostPorts(planTopology(configOf(lab, nodes.length)), lab.isEngineOpen);
  return renderHaproxyConfig(template, balancer.proxy, nodes);
}

const sorted = (names: string[]) =>
  sortNodes(names.map((name) => ({ name }))).map(({ name }) => name);

/** Separates the outputs of one `docker exec`. Commands are batched, because an exec costs more CPU than they do. */
const SEPARATOR = "\0";
const READ_STATE = `serf members -status=alive -format=json; printf '\\0'; ls /nodes; printf '\\0'; cat ${CONFIG_PATH}`;

async function readBalancerState(lab: LabCheckout): Promise<Omit<NodesBySource, "running">> {
  const output = await inContainer(lab, "ha", "sh", "-c", READ_STATE);
  const [serf, folder, file] = output.split(SEPARATOR);
  const { members } = JSON.parse(serf) as { members: { name: string }[] };
  const servers = Object.entries(await runningServers(lab));
  return {
    members: sorted(members.map(({ name }) => name)),
    folder: sorted(
      folder
        .split("\n")
        .filter(Boolean)
        .map((name) => name.replace(".yaml", "")),
    ),
    servers: sorted(servers.map(([name, state]) => `${name} ${state}`)),
    file,
  };
}

async function compareWithContainers(lab: LabCheckout): Promise<Comparison> {
  const nodes = await listRunningNodes(lab);
  const running = nodes.map(({ name }) => name);
  return {
    actual: { running, ...(await readBalancerState(lab)) },
    wanted: {
      running,
      members: sorted([...running, "ha"]),
      folder: running,
      servers: running.map((name) => `${name} UP L7OK`),
      file: renderConfig(lab, nodes),
    },
  };
}

/**
 * Waits until Serf's members, /nodes, haproxy.cfg (byte for byte) and HAProxy's servers match the
 * running nodes.
 *
 * @returns the last comparison. After a timeout, `actual` and `wanted` differ.
 */
export async function awaitAgreement(lab: LabCheckout): Promise<Comparison> {
  const last = await poll(
    // Reading fails while the balancer restarts. The error is wrapped, because Node's errors fail `instanceof` in Jest.
    () => compareWithContainers(lab).catch((error: unknown) => ({ error })),
    (result) => !("error" in result) && isDeepStrictEqual(result.actual, result.wanted),
    { everyMs: POLL_INTERVAL_MS, withinMs: EVENTUALLY_TIMEOUT_MS },
  );
  if ("error" in last) throw last.error;
  return last;
}

/** Like {@link awaitAgreement}, but throws after a timeout. @returns the names of the running nodes */
export async function expectAgreement(lab: LabCheckout): Promise<string[]> {
  const { actual, wanted } = await awaitAgreement(lab);
  deepStrictEqual(actual, wanted);
  return actual.running;
}

/** The address in the lab's subnet that ends with this number. */
export function addressIn(lab: LabCheckout, host: number): string {
  return String(lab.config.subnet).replace(/0\/24$/, String(host));
}

/** Adds a node as `docker run --network heig --name NAME IMAGE` does. @param image which of the lab's images to run */
export async function startManualTestNode(lab: LabCheckout, name: string, image = "webapp") {
  const { namePrefix } = lab.config;
  const container = await lab.host.engine.createContainer({
    name: `${namePrefix}${name}`,
    Image: `${namePrefix}lab-${image}:${lab.stack}`,
    HostConfig: { NetworkMode: `${namePrefix}heig` },
  });
  await container.start();
  return container;
}

/** Maximum number of attempts to pause a container. runc itself gives up after some milliseconds. */
const MAX_PAUSE_ATTEMPTS = 20;

/**
 * Pauses a node, as `docker pause` does. On cgroup v1, runc sometimes cannot freeze a container while its
 * processes fork. It then returns an error, and the caller has to try again (opencontainers/runc#2791 and
 * #4388). Any other error is thrown.
 */
export async function pauseNode(lab: LabCheckout, name: string): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      await lab.container(name).pause();
      return;
    } catch (error) {
      const isRefused = (error as Error).message.includes("unable to freeze");
      if (!isRefused || tries === MAX_PAUSE_ATTEMPTS) throw error;
    }
    await delay(POLL_INTERVAL_MS);
  }
}
