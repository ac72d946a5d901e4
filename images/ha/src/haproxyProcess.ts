import { execFile } from "node:child_process";
import { createConnection } from "node:net";
import type { Counters, Sample } from "../../../lib/haproxy/protocol/watch";
import type { ServerStatus } from "../../../lib/haproxy/serverStatus";
import { suffixOf } from "../../../lib/settings/nodeName";
import { writeFileAtomically } from "./files";
import { paths } from "./paths";

const CLI_TIMEOUT_MS = 20_000;

/** `dump stats-file` prints the frontends and then the backends. Each part ends with an empty line. */
const STATS_SECTIONS = 2;

/** The backend of the main service, which visitors open. */
const BACKEND = "nodes";
/** Whether the servers of a proxy are nodes. Other services have backends such as `nodes.api`. */
export const isNodeBackend = (proxy: string) => /^nodes(\.|$)/.test(proxy);
export const backendOf = (node: string) => BACKEND + suffixOf(node);
/** A node's server in commands of the Runtime API. */
export const serverOf = (node: string) => `${backendOf(node)}/${node}`;
export const SHOW_SERVERS = "show stat -1 4 -1";
/** The proxy that receives the requests of clients. */
const FRONTEND = "localnodes";

/** A server with its open requests. */
export interface BusyServer extends ServerStatus, Counters {
  /** Requests whose connection the node closed before the end of the response. */
  aborts: number;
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
 * Sends commands to the master CLI, on one connection.
 *
 * @param parts number of parts in the response; each ends with an empty line. Most commands have one part
 */
export function sendToMaster(commands: string[], parts = commands.length): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const socket = createConnection(paths.master);
    let text = "";
    socket.setEncoding("utf8").setTimeout(CLI_TIMEOUT_MS, () => {
      socket.destroy(
        new Error(`haproxy did not respond to "${commands[0]}" within ${CLI_TIMEOUT_MS} ms`),
      );
    });
    // Keep the connection open until the response is complete. Otherwise, the master truncates a long response.
    socket.on("connect", () => socket.write(`${commands.join("; ")}\n`));
    socket.on("data", (chunk: string) => {
      text += chunk;
      if (chunk.endsWith("\n") && splitResponses(text).length >= parts) socket.end();
    });
    socket.on("error", reject);
    socket.on("close", () => {
      const responses = splitResponses(text);
      if (responses.length >= parts) resolve(responses);
      else reject(new Error(`haproxy closed the connection during "${commands[0]}"`));
    });
  });
}

/**
 * Splits the CLI's output into responses. Each response ends with an empty line; see management.txt, 9.3. The error
 * for a worker that has exited lacks this line.
 */
function splitResponses(text: string): string[] {
  const responses = text.replace(/^Can't find the target PID .*\n(?!\n)/gm, "$&\n");
  return responses.split(/^\n/m).slice(0, -1);
}

/**
 * Sends Runtime API commands to the current worker. The commands go through the master, so that they cannot reach an
 * old worker.
 */
export function sendToWorker(...commands: string[]): Promise<string[]> {
  return sendToMaster(commands.map((command) => `@1 ${command}`));
}

/**
 * Reloads haproxy.cfg and waits until the new worker has taken over. The new worker inherits the old one's counters.
 *
 * @throws Error with HAProxy's messages if the reload fails; the old worker then keeps running
 */
export async function reload(): Promise<void> {
  const counters = await sendToMaster(["@1 dump stats-file"], STATS_SECTIONS);
  await writeFileAtomically(paths.statsFile, counters.join("\n"));
  const [response] = await sendToMaster(["reload"]);
  if (!response.startsWith("Success=1"))
    throw new Error(`haproxy did not reload: ${response.trim()}`);
}

/** The current worker and its servers in the backend; undefined if no worker runs. */
export async function readWorker(): Promise<Worker | undefined> {
  try {
    const [info, stat, totals] = await sendToWorker("show info", SHOW_SERVERS, "show stat -1 2 -1");
    const field = (name: string) => new RegExp(`^${name}: (.*)$`, "m").exec(info)?.[1];
    // Without a worker, the master responds with an error message.
    if (field("Pid") === undefined) return undefined;
    const id = `${field("Pid")} ${field("Start_time_sec")}`;
    const backends = parseTable(totals, ",").map((cell) => {
      const idleSeconds = Number(cell("lastsess"));
      const refused = Number(cell("econ"));
      return [cell("pxname"), { ...parseCounters(cell, "req_tot"), idleSeconds, refused }] as const;
    });
    const services = Object.fromEntries(backends);
    return { id, servers: parseServers(stat), services, load: services[BACKEND]?.sessions };
  } catch {
    return undefined;
  }
}

/** A worker that a reload has replaced. It still serves the connections that it had. */
export interface OldWorker {
  /** Directs a command of the master CLI to this worker. */
  prefix: string;
  servers: BusyServer[];
}

export async function readOldWorkers(): Promise<OldWorker[]> {
  const [processes] = await sendToMaster(["show proc"]);
  const [, old = ""] = /^# old workers\n((?:\d.*\n?)*)/m.exec(processes) ?? [];
  const prefixes = [...old.matchAll(/^\d+/gm)].map(([pid]) => `@!${pid}`);
  const read = async (prefix: string) => {
    const [stat] = await sendToMaster([`${prefix} ${SHOW_SERVERS}`]);
    return { prefix, servers: parseServers(stat) };
  };
  // An old worker can exit at any time.
  const workers = await Promise.allSettled(prefixes.map(read));
  return workers.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}

/** An entry of a stick table: its key, and its counters by name, such as `gpc0`. */
export interface TableEntry {
  key: string;
  counters: Record<string, number>;
}

/**
 * Reads a stick table. The result is empty if the template has no such table, or if the worker has exited.
 *
 * @param prefix directs the command to a worker
 */
export async function readStickTable(name: string, prefix = "@1"): Promise<TableEntry[]> {
  const [text] = await sendToMaster([`${prefix} show table ${name}`]).catch(() => [""]);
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
  const responses = sendToWorker(`show stat ${FRONTEND} 1 -1`, SHOW_SERVERS);
  const [frontend, servers] = await responses.catch(() => ["", ""]);
  const at = Date.now();
  const times = await readStickTable(BACKEND);
  return {
    at,
    frontend: parseTable(frontend, ",").map((cell) => parseCounters(cell, "req_tot"))[0],
    servers: parseServers(servers),
    times: Object.fromEntries(times.map(({ key, counters }) => [key, counters.http_req_cnt])),
  };
}

const parseServers = (stat: string): BusyServer[] =>
  parseTable(stat, ",")
    .filter((cell) => isNodeBackend(cell("pxname")))
    .map((cell) => ({
      ...parseServer(cell),
      ...parseCounters(cell, "stot"),
      aborts: Number(cell("srv_abrt")),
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
