import { execFile } from "node:child_process";
import type { Counters, Sample } from "../../../lib/haproxy/protocol/watch";
import type { ServerStatus } from "../../../lib/haproxy/serverStatus";
import { suffixOf } from "../../../lib/settings/nodeName";
import { isNodeServer } from "./extraServers";
import { writeFileAtomically } from "./files";
import { MASTER, sendCommands, tolerate } from "./haproxyCli";
import { paths } from "./paths";

/** The backend of the main service, which visitors open. */
const BACKEND = "nodes";
export const backendOf = (node: string) => BACKEND + suffixOf(node);
/** A node's server in commands of the Runtime API. */
export const serverOf = (node: string) => `${backendOf(node)}/${node}`;
export const SHOW_FRONTENDS = "show stat -1 1 -1";
export const SHOW_SERVERS = "show stat -1 4 -1";
/** The proxy that receives the requests of clients. */
export const FRONTEND = "localnodes";

/** A server with its open requests. */
export interface BusyServer extends ServerStatus, Counters {
  /** Requests whose connection the node closed before the end of the response. */
  aborts: number;
  /** Responses with 2xx or 3xx. */
  successes: number;
}

interface BackendCounters extends Counters {
  /** Time since the last request, or -1 if there was none. */
  idleSeconds: number;
  /** Requests that HAProxy could not send to any node. */
  refused: number;
}

/** HAProxy's current worker. */
export interface Worker {
  /** Identifies the process: its pid and its start time. */
  id: string;
  servers: BusyServer[];
  /** Counters by backend name. */
  services: Record<string, BackendCounters>;
  /** Requests that the nodes are processing, plus queued requests. */
  load: number;
}

/**
 * Checks a haproxy.cfg with HAProxy itself, together with the current users.cfg.
 *
 * @returns undefined if the file is valid, otherwise HAProxy's messages
 */
export function checkWithHaproxy(path: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const args = ["-c", "-f", paths.users, "-f", path];
    execFile("haproxy", args, { maxBuffer: 2 ** 24 }, (error, stdout, stderr) =>
      resolve(error ? `${stdout}${stderr}`.trim() || error.message : undefined),
    );
  });
}

/**
 * Reloads haproxy.cfg and waits until the new worker has taken over. The new worker inherits the old one's counters.
 *
 * @throws Error with HAProxy's messages if the reload fails; the old worker then keeps running
 */
export async function reload(): Promise<void> {
  const [counters] = await sendCommands(["dump stats-file"]);
  await writeFileAtomically(paths.statsFile, counters);
  await sendCommands(["reload"], MASTER);
}

/** The current worker and its servers in the backend; undefined if no worker runs. */
export async function readWorker(): Promise<Worker | undefined> {
  const commands = ["show info", SHOW_SERVERS, "show stat -1 2 -1"];
  const responses = await sendCommands(commands).catch(tolerate("unavailable"));
  if (!responses) return undefined;
  const [info, stat, totals] = responses;
  const field = (name: string) => new RegExp(`^${name}: (.*)$`, "m").exec(info)?.[1];
  const id = `${field("Pid")} ${field("Start_time_sec")}`;
  const backends = parseTable(totals, ",").map((cell) => {
    const idleSeconds = Number(cell("lastsess"));
    const refused = Number(cell("econ"));
    return [cell("pxname"), { ...parseCounters(cell, "req_tot"), idleSeconds, refused }] as const;
  });
  const services = Object.fromEntries(backends);
  return { id, servers: parseServers(stat), services, load: services[BACKEND]?.sessions };
}

/** An open request or stream. */
export interface Session {
  id: string;
  /** Address and port of the client's connection. */
  client: string;
  frontend: string;
  server: string;
  /** Such as `0s` or `1m5s`. */
  age: string;
}

/** @param prefix of a worker. One that has exited has no sessions. */
export async function readSessions(prefix: string): Promise<Session[]> {
  const [text = ""] =
    (await sendCommands(["show sess"], prefix).catch(tolerate("unavailable"))) ?? [];
  const lines = text.matchAll(/^(\w+): .*? src=(\S+) fe=(\S+) .*? srv=(\S+) .*? age=(\S+)/gm);
  return [...lines].map(([, id, client, frontend, server, age]) => ({
    id,
    client,
    frontend,
    server,
    age,
  }));
}

/** The WebSockets and event streams of a worker, by node. Without the table, they count as ordinary requests. */
export async function readStreams(prefix: string): Promise<Map<string, number>> {
  const table = await readStickTable("rollout-streams", prefix).catch(
    tolerate("unavailable", "undeclared"),
  );
  return new Map(table?.map(({ key, counters }) => [key, counters.conn_cur]));
}

/** An entry of a stick table: its key, and its counters by name, such as `gpc0`. */
export interface TableEntry {
  key: string;
  counters: Record<string, number>;
}

/** @param prefix directs the command to a worker */
export async function readStickTable(name: string, prefix?: string): Promise<TableEntry[]> {
  const [text] = await sendCommands([`show table ${name}`], prefix);
  return [...text.matchAll(/^\S+ key=((?:\\.|[^ \\])*) (.*)$/gm)].map(([, key, fields]) => {
    // The name of a rate ends with its period in parentheses.
    const pairs = [...fields.matchAll(/(\w+)(?:\(\d+\))?=(\d+)/g)];
    return {
      key: key.replaceAll("\\ ", " "),
      counters: Object.fromEntries(pairs.map(([, field, value]) => [field, Number(value)])),
    };
  });
}

/** Reads the counters of the frontend and of each server. Without a worker, there are none. */
export async function readTraffic(): Promise<Sample> {
  const responses = await sendCommands([SHOW_FRONTENDS, SHOW_SERVERS]).catch(
    tolerate("unavailable"),
  );
  const [frontends, servers] = responses ?? ["", ""];
  const at = Date.now();
  const times = (await readStickTable(BACKEND).catch(tolerate("unavailable", "undeclared"))) ?? [];
  return {
    at,
    frontend: parseFrontend(frontends),
    servers: parseServers(servers),
    times: Object.fromEntries(times.map(({ key, counters }) => [key, counters.http_req_cnt])),
  };
}

export const parseFrontend = (stat: string): Counters | undefined =>
  parseTable(stat, ",")
    .filter((cell) => cell("pxname") === FRONTEND)
    .map((cell) => parseCounters(cell, "req_tot"))[0];

export const parseServers = (stat: string): BusyServer[] =>
  parseTable(stat, ",")
    .filter((cell) => isNodeServer(cell("pxname"), cell("svname")))
    .map((cell) => ({
      ...parseServer(cell),
      ...parseCounters(cell, "stot"),
      aborts: Number(cell("srv_abrt")),
      successes: Number(cell("hrsp_2xx")) + Number(cell("hrsp_3xx")),
    }));

/** Returns the cell of a row in this column. */
type Cell = (column: string) => string;

/** Splits a row of CSV. Cells can contain commas, for example the reason phrase of an application's response. */
export function splitRow(row: string): string[] {
  // Fast path: most rows have no quotes, and there can be hundreds of rows.
  if (!row.includes('"')) return row.split(",");
  const cells = row.match(/("([^"]|"")*"|[^,]*)(,|$)/g) ?? [];
  return cells.map((cell) =>
    cell.replace(/,$/, "").replace(/^"([^]*)"$/, (_, text: string) => text.replaceAll('""', '"')),
  );
}

/**
 * Parses a table from HAProxy, whose header begins with `# `. Each row is a function that returns a cell by its column.
 */
export function parseTable(text: string, separator: string): Cell[] {
  const lines = text.trim().split("\n");
  const headerIndex = lines.findIndex((line) => line.startsWith("# "));
  if (headerIndex < 0) return [];
  const columns = lines[headerIndex].slice(2).split(separator);
  return lines.slice(headerIndex + 1).map((line) => {
    const cells = separator === "," ? splitRow(line) : line.split(separator);
    return (column) => cells[columns.indexOf(column)] ?? "";
  });
}

/** @param requests column with the requests; for a server, each request counts as a session */
function parseCounters(cell: Cell, requests: "req_tot" | "stot"): Counters {
  // `eresp` counts each lost response of a server twice. Most of these requests are retried and also count in `wredis`.
  const lost = requests === "stot" ? Number(cell("eresp")) / 2 : 0;
  return {
    sessions: Number(cell("scur")),
    requests: Number(cell(requests)),
    errors: Number(cell("hrsp_5xx")) + Number(cell("econ")),
    failed: Number(cell("hrsp_5xx")) + Math.max(Number(cell("wredis")), lost),
  };
}

function parseServer(cell: Cell): ServerStatus {
  // Empty while the host name of a server has no address.
  const [address, port = 0] = cell("addr").split(":");
  // A star means that a check is running. The text after it is the result of the previous check.
  const check = cell("check_status");
  return {
    name: cell("svname"),
    address,
    port: Number(port),
    status: cell("status"),
    unchangedFor: Number(cell("lastchg")),
    check: check.replace(/^\* /, ""),
    checkStatus: cell("check_code"),
    checkDetail: cell("last_chk"),
    checking: check.startsWith("* "),
  };
}
