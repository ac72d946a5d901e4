import { execFile } from "node:child_process";
import { createConnection } from "node:net";
import type { ServerStatus } from "../../../lib/haproxy/protocol/control";
import type { Counters, Sample } from "../../../lib/haproxy/protocol/watch";
import { suffixOf } from "../../../lib/settings/nodeName";
import { replaceFile } from "./files";
import { paths } from "./paths";

const CLI_TIMEOUT_MS = 20_000;

/** `dump stats-file` prints the frontends and then the backends. Each part ends with an empty line. */
const STATS_SECTIONS = 2;

/** The proxy whose servers are the nodes of the service that visitors open. */
const BACKEND = "nodes";
/** Whether the servers of a proxy are nodes. Those of another service have a backend such as `nodes.api`. */
export const isOfNodes = (proxy: string) => /^nodes(\.|$)/.test(proxy);
export const backendOf = (node: string) => BACKEND + suffixOf(node);
/** A node's server in commands of the Runtime API. */
export const serverOf = (node: string) => `${backendOf(node)}/${node}`;
export const SHOW_SERVERS = "show stat -1 4 -1";
/** The proxy that receives the requests of clients. */
const FRONTEND = "localnodes";

/** A server with its open requests. */
export interface BusyServer extends ServerStatus, Counters {
  /** Requests whose connection the node has closed before the end of the response. */
  aborts: number;
}

/** HAProxy's current worker. */
export interface Worker {
  /** Identifies the process: its pid and its start time. */
  id: string;
  servers: BusyServer[];
  /** By the name of the backend. The time since the last request is -1 if there was none. */
  services: Record<string, Counters & { idleSeconds: number }>;
  /** Requests that the nodes answer, and those that wait for a node. */
  load: number;
}

/**
 * Checks a haproxy.cfg with HAProxy itself, together with the present users.cfg.
 *
 * @returns undefined if the file is valid, otherwise HAProxy's messages
 */
export function checkConfig(path: string): Promise<string | undefined> {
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
 * @param parts number of parts in the answer; each ends with an empty line. Most commands have one part
 */
export function askMaster(commands: string[], parts = commands.length): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const socket = createConnection(paths.master);
    let text = "";
    socket.setEncoding("utf8").setTimeout(CLI_TIMEOUT_MS, () => {
      socket.destroy(new Error(`haproxy did not answer "${commands[0]}" in ${CLI_TIMEOUT_MS} ms`));
    });
    // The connection stays open until the answer is complete. Otherwise, the master cuts off a long answer.
    socket.on("connect", () => socket.write(`${commands.join("; ")}\n`));
    socket.on("data", (chunk: string) => {
      text += chunk;
      if (chunk.endsWith("\n") && splitAnswers(text).length >= parts) socket.end();
    });
    socket.on("error", reject);
    socket.on("close", () => {
      const answers = splitAnswers(text);
      if (answers.length >= parts) resolve(answers);
      else reject(new Error(`haproxy went away while it answered "${commands[0]}"`));
    });
  });
}

/**
 * Splits the CLI's output into the answers. Each answer ends with an empty line; see management.txt, 9.3. The message
 * that a worker has ended lacks this line.
 */
function splitAnswers(text: string): string[] {
  const answers = text.replace(/^Can't find the target PID .*\n(?!\n)/gm, "$&\n");
  return answers.split(/^\n/m).slice(0, -1);
}

/**
 * Sends commands of the Runtime API to the current worker. They go through the master, so that an old worker cannot
 * answer.
 */
export function askWorker(...commands: string[]): Promise<string[]> {
  return askMaster(commands.map((command) => `@1 ${command}`));
}

/**
 * Reloads haproxy.cfg and waits until the new worker has taken over. The new worker continues with the counters of the
 * old one.
 *
 * @throws Error with HAProxy's messages if the old worker continues
 */
export async function reload(): Promise<void> {
  const counters = await askMaster(["@1 dump stats-file"], STATS_SECTIONS);
  await replaceFile(paths.statsFile, counters.join("\n"));
  const [answer] = await askMaster(["reload"]);
  if (!answer.startsWith("Success=1")) throw new Error(`haproxy did not reload: ${answer.trim()}`);
}

/** The current worker and its servers in the backend; undefined if no worker runs. */
export async function readWorker(): Promise<Worker | undefined> {
  try {
    const [info, stat, totals] = await askWorker("show info", SHOW_SERVERS, "show stat -1 2 -1");
    const field = (name: string) => new RegExp(`^${name}: (.*)$`, "m").exec(info)?.[1];
    // Without a worker, the master answers with a message of its own.
    if (field("Pid") === undefined) return undefined;
    const id = `${field("Pid")} ${field("Start_time_sec")}`;
    const backends = parseTable(totals, ",").map((cell) => {
      const idleSeconds = Number(cell("lastsess"));
      return [cell("pxname"), { ...parseCounters(cell, "req_tot"), idleSeconds }] as const;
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
  const [processes] = await askMaster(["show proc"]);
  const [, old = ""] = /^# old workers\n((?:\d.*\n?)*)/m.exec(processes) ?? [];
  const prefixes = [...old.matchAll(/^\d+/gm)].map(([pid]) => `@!${pid}`);
  const read = async (prefix: string) => {
    const [stat] = await askMaster([`${prefix} ${SHOW_SERVERS}`]);
    return { prefix, servers: parseServers(stat) };
  };
  // A worker may end at any time.
  const workers = await Promise.allSettled(prefixes.map(read));
  return workers.flatMap((it) => (it.status === "fulfilled" ? [it.value] : []));
}

/** An entry of a stick table: its key, and its counters by name, such as `gpc0`. */
export interface TableEntry {
  key: string;
  counters: Record<string, number>;
}

/**
 * Reads a stick table. It is empty if the template has none of this name, or if the worker has ended.
 *
 * @param prefix directs the command to a worker
 */
export async function readStickTable(name: string, prefix = "@1"): Promise<TableEntry[]> {
  const [text] = await askMaster([`${prefix} show table ${name}`]).catch(() => [""]);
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
  const asked = askWorker(`show stat ${FRONTEND} 1 -1`, SHOW_SERVERS);
  const [frontend, servers] = await asked.catch(() => ["", ""]);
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
    .filter((cell) => isOfNodes(cell("pxname")))
    .map((cell) => ({
      ...parseServer(cell),
      ...parseCounters(cell, "stot"),
      aborts: Number(cell("srv_abrt")),
    }));

/** Returns the cell of a row in this column. */
type Cell = (column: string) => string;

/** Splits a row of CSV. Cells can contain commas, for example the reason in an application's answer. */
export function splitRow(row: string): string[] {
  // This is faster. Most rows have no quotes, and there can be hundreds of them.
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
  const at = lines.findIndex((line) => line.startsWith("# "));
  if (at < 0) return [];
  const columns = lines[at].slice(2).split(separator);
  return lines.slice(at + 1).map((line) => {
    const cells = separator === "," ? splitRow(line) : line.split(separator);
    return (column) => cells[columns.indexOf(column)] ?? "";
  });
}

/** @param requests column with the requests; for a server, each request counts as a session */
function parseCounters(cell: Cell, requests: "req_tot" | "stot"): Counters {
  // A server's lost answers are twice in `eresp`. Most of these requests are repeated, and then also in `wredis`.
  const lost = requests === "stot" ? Number(cell("eresp")) / 2 : 0;
  return {
    sessions: Number(cell("scur")),
    requests: Number(cell(requests)),
    errors: Number(cell("hrsp_5xx")) + Number(cell("econ")),
    failed: Number(cell("hrsp_5xx")) + Math.max(Number(cell("wredis")), lost),
    answerMs: Number(cell("rtime")),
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
