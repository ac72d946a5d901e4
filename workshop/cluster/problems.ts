/** Inspects the student's running cluster. Each `find…Problem` returns what is currently wrong, or undefined. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { ignoreNoConnection } from "../../lib/engine/errors";
import { formatOutputTail, type Cluster, type ClusterContainer } from "./cluster";
import { isSteady } from "../../lib/haproxy/serverStatus";

export const STUDENT_CONFIG = "/etc/haproxy/haproxy.cfg";
export const STUDENT_TEMPLATE = "/lab/haproxy.cfg.hbs";
export const EVENT_LOG = "/var/log/serf.log";

const RESPONSE_TIMEOUT_MS = 5000;

type Problem = Promise<string | undefined>;

export const formatNames = (members: { name: string }[]): string =>
  members.map(({ name }) => name).join(", ") || "no node";

/** Returns the body of a 200 response, otherwise undefined. Each call uses a new connection. */
export async function fetchText(url: string): Promise<string | undefined> {
  try {
    const request = get(url, { agent: false, signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    // Later errors surface while the body is read.
    request.on("error", () => undefined);
    const body = await text(response);
    return response.statusCode === 200 ? body : undefined;
  } catch (error) {
    // A student's server can also send invalid HTTP.
    if ((error as NodeJS.ErrnoException).code?.startsWith("HPE_")) return undefined;
    return ignoreNoConnection(error);
  }
}

/** Checks that each of these nodes gets requests, and that no request fails. */
export async function findTrafficProblem(cluster: Cluster, nodes: ClusterContainer[]): Problem {
  const url = await cluster.findUrl();
  const bodies: string[] = [];
  while (bodies.length < 3 * nodes.length) {
    const body = await fetchText(url);
    if (body === undefined) return `a request to ${url} fails`;
    bodies.push(body);
  }
  const isIdle = ({ address }: ClusterContainer) =>
    !bodies.some((body) => body.includes(`"${address}"`));
  const idle = nodes.filter(isIdle);
  if (idle.length > 0) return `HAProxy sends no request to ${formatNames(idle)}`;
}

/** Parses the servers from HAProxy's CSV statistics, whose first line names the columns. */
function parseServers(csv: string): { name: string; status: string }[] {
  const [header, ...rows] = csv.trim().split("\n");
  const columns = header.split(",");
  const nameColumn = columns.indexOf("svname");
  const statusColumn = columns.indexOf("status");
  return rows
    .map((row) => row.split(","))
    .map((cells) => ({ name: cells[nameColumn], status: cells[statusColumn] }))
    .filter(({ name }) => name !== "FRONTEND" && name !== "BACKEND");
}

/** Checks that the running HAProxy has as many servers as there are nodes, and that all pass their health checks. */
export async function findStatsProblem(cluster: Cluster, nodes: ClusterContainer[]): Problem {
  const csv = await fetchText(`${await cluster.findUrl()}stats;csv`);
  if (csv === undefined) return "HAProxy has no stats page at /stats";
  const servers = parseServers(csv);
  if (servers.length !== nodes.length) {
    return `the running HAProxy has servers for ${formatNames(servers)}; expected: ${formatNames(nodes)}`;
  }
  const unhealthy = servers.find((server) => !isSteady(server));
  if (unhealthy) return `HAProxy's server ${unhealthy.name} is ${unhealthy.status}`;
}

/** Quotes the end of a container's log, where s6 says why a service does not start. */
async function quoteLog(member: ClusterContainer): Promise<string> {
  const tail = formatOutputTail(await member.readLog());
  return tail === "" ? "" : `. The log of ${member.name} ends with${tail}`;
}

/** Checks that a program runs under `s6-supervise`, in a container whose PID 1 is s6. */
export async function findSupervisionProblem(member: ClusterContainer, program: string): Problem {
  const table = await member.read("ps -e -o pid= -o ppid= -o comm=");
  const rows = [...table.matchAll(/^ *(\d+) +(\d+) +(.+)$/gm)];
  const processes = new Map(rows.map(([, pid, parent, name]) => [pid, { parent, name }]));
  const init = processes.get("1")?.name;
  if (init !== "s6-svscan") return `PID 1 of ${member.name} is ${init}, not s6-svscan`;
  const isSupervised = (pid: string): boolean => {
    const entry = processes.get(pid);
    return entry !== undefined && (entry.name === "s6-supervise" || isSupervised(entry.parent));
  };
  const pids = [...processes].filter(([, { name }]) => name === program).map(([pid]) => pid);
  const subject = `the process \`${program}\``;
  if (pids.length === 0) {
    return `${subject} does not run in ${member.name}${await quoteLog(member)}`;
  }
  if (pids.every(isSupervised)) return undefined;
  return `${subject} runs in ${member.name}, but in the background, where s6 does not supervise it`;
}

export async function findAgentProblem(member: ClusterContainer): Problem {
  const { exitCode } = await member.run("serf info");
  if (exitCode !== 0) return `no Serf agent runs in ${member.name}${await quoteLog(member)}`;
}

interface SerfMember {
  addr: string;
  tags: { role?: string };
}

/** Checks that the agent of `ha` knows itself and these nodes, each with its role. */
export async function findMembershipProblem({ ha }: Cluster, nodes: ClusterContainer[]): Problem {
  const { exitCode, stdout } = await ha.run("serf members -format=json -status=alive");
  if (exitCode !== 0) return `no Serf agent runs in ${ha.name}`;
  const { members } = JSON.parse(stdout) as { members: SerfMember[] };
  const find = ({ address }: ClusterContainer) =>
    members.find(({ addr }) => addr.startsWith(`${address}:`));
  const missing = nodes.filter((node) => find(node) === undefined);
  if (missing.length > 0) return `${ha.name} does not know ${formatNames(missing)}`;
  for (const member of [ha, ...nodes]) {
    const expected = member === ha ? "balancer" : "backend";
    const role = find(member)?.tags.role ?? "missing";
    if (role !== expected) {
      return `the tag role of ${member.name} is ${role}; expected: ${expected}`;
    }
  }
}

/** Lists the lines of the event log that contain a member's name as a whole word. */
export async function listEvents({ ha }: Cluster, { name }: ClusterContainer): Promise<string[]> {
  const lines = (await ha.read(`cat ${EVENT_LOG}`)).split("\n");
  return lines.filter((line) => line.split(/[^\w-]+/).includes(name));
}

export async function findEventProblem(
  cluster: Cluster,
  node: ClusterContainer,
  event: string,
): Problem {
  const lines = await listEvents(cluster, node);
  if (lines.some((line) => line.includes(event))) return undefined;
  return `${EVENT_LOG} has no line with ${event} and ${node.name}`;
}

/**
 * Checks that the generated haproxy.cfg is valid, and has a server for each of these nodes.
 *
 * @param allowed all nodes that the file may list
 */
export async function findConfigProblem(
  { ha }: Cluster,
  nodes: ClusterContainer[],
  allowed = nodes,
): Problem {
  const { exitCode, stdout: config } = await ha.run(`cat ${STUDENT_CONFIG}`);
  if (exitCode !== 0) return `${STUDENT_CONFIG} does not exist`;
  const targets = [...config.matchAll(/^[ \t]*server[ \t]+\S+[ \t]+(\S+)/gm)].map(([, to]) => to);
  const pointsTo = (target: string, { address, name }: ClusterContainer) =>
    target === `${address}:3000` || target === `${name}:3000`;
  const isComplete = nodes.every((node) => targets.some((target) => pointsTo(target, node)));
  const isExact = targets.every((target) => allowed.some((node) => pointsTo(target, node)));
  if (!isComplete || !isExact) {
    const expected = nodes.map(({ name, address }) => `${address}:3000 (${name})`).join(", ");
    const got = targets.length > 0 ? `the servers ${targets.join(", ")}` : "no server";
    return `${STUDENT_CONFIG} has ${got}; expected: ${expected || "no server"}`;
  }
  const validation = await ha.run(`haproxy -c -f ${STUDENT_CONFIG} 2>&1`);
  if (validation.exitCode !== 0)
    return `HAProxy rejects ${STUDENT_CONFIG}${formatOutputTail(validation.stdout)}`;
}

export async function findFilesProblem({ ha }: Cluster, nodes: ClusterContainer[]): Problem {
  const files = (await ha.read("ls /nodes")).split("\n").filter(Boolean);
  if (files.length === nodes.length) return undefined;
  const got = files.length > 0 ? `the files ${files.join(", ")}` : "no file";
  return `/nodes has ${got}; expected: one file for each of ${formatNames(nodes)}`;
}
