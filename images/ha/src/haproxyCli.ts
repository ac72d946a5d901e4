/** The only way by which the configurator sends commands to HAProxy. It checks every response. */
import { createConnection } from "node:net";
import { paths } from "./paths";

const TIMEOUT_MS = 20_000;
/** HAProxy reads one line of at most 16 kB at a time. */
const COMMANDS_AT_ONCE = 40;

/** The prefixes that direct a command to a process. That of an old worker is `@!PID`. */
export const CURRENT_WORKER = "@1";
export const MASTER = "";

/** Its response has two parts, for the frontends and the backends. Every other response has one. */
const DUMP_COUNTERS = "dump stats-file";

/** The responses to commands that succeed, by the beginning of the command. All other commands print nothing. */
const SUCCESSES: Record<string, RegExp> = {
  "show info": /^Pid: /m,
  "show proc": /^#<PID>/,
  "show stat": /^# pxname,/,
  "show servers state": /^1\n# be_/,
  "show table": /^# table: /,
  "show map": /^(0x|$)/,
  "show sess": /^(0x|$)/,
  [DUMP_COUNTERS]: /^#fe /,
  "add server": /^New server registered\.$/,
  "del server": /^Server deleted\.$/,
  reload: /^Success=1/,
};

/** The failures that a caller can expect, with their responses. */
const FAILURES = {
  /** The process has exited, has not started yet, or does not respond. */
  unavailable: /^Can't (find the target PID|connect to the target CLI)/m,
  /** An edited template can lack a map, a table or a proxy. */
  undeclared: /^(Unknown map identifier|No such (table|proxy))/,
  /** The server or the session is gone. */
  gone: /^No such (server|session)/,
  /** The server has connections, or a custom rule names it. */
  "in use": /^(Server still has connections|This server cannot be removed at runtime)/,
};
type Failure = keyof typeof FAILURES;

export class HaproxyError extends Error {
  constructor(
    message: string,
    readonly failure?: Failure,
  ) {
    super(message);
  }
}

/** For `catch`: turns these failures into undefined, and rethrows any other error. */
export const tolerate =
  (...failures: Failure[]) =>
  (error: unknown): undefined => {
    if (!(error instanceof HaproxyError && failures.includes(error.failure!))) throw error;
  };

/**
 * Sends commands through the master CLI.
 *
 * @returns the response to each command
 * @throws HaproxyError for any other response than that of a success
 */
export async function sendCommands(commands: string[], target = CURRENT_WORKER): Promise<string[]> {
  const responses: string[] = [];
  for (let start = 0; start < commands.length; start += COMMANDS_AT_ONCE) {
    const batch = commands.slice(start, start + COMMANDS_AT_ONCE);
    const parts = await exchange(batch, target);
    for (const command of batch) {
      const response = parts.splice(0, countParts(command)).join("\n");
      checkResponse(command, response.trim());
      responses.push(response);
    }
  }
  return responses;
}

function checkResponse(command: string, response: string): void {
  const [, expected = /^$/] =
    Object.entries(SUCCESSES).find(([start]) => command.startsWith(start)) ?? [];
  if (expected.test(response)) return;
  const failure = (Object.keys(FAILURES) as Failure[]).find((name) =>
    FAILURES[name].test(response),
  );
  throw new HaproxyError(`haproxy refused ${quote(command)}: ${response}`, failure);
}

/** The entry of a map can be a secret. */
const quote = (command: string) => `"${command.replace(/^(add map \S+) .*/, "$1")}"`;

const countParts = (command: string) => (command === DUMP_COUNTERS ? 2 : 1);

/** Each part of a response ends with an empty line; see management.txt, 9.3. */
const splitParts = (text: string) => text.split(/^\n/m).slice(0, -1);

function exchange(commands: string[], target: string): Promise<string[]> {
  const count = commands.reduce((sum, command) => sum + countParts(command), 0);
  const line = commands.map((command) => `${target} ${command}`.trim()).join("; ");
  return new Promise((resolve, reject) => {
    const socket = createConnection(paths.master);
    const fail = (reason: string) => {
      reject(
        new HaproxyError(
          `haproxy did not complete ${quote(commands[0])}: ${reason}`,
          "unavailable",
        ),
      );
      socket.destroy();
    };
    let text = "";
    socket
      .setEncoding("utf8")
      .setTimeout(TIMEOUT_MS, () => fail(`no response within ${TIMEOUT_MS} ms`));
    // Keep the connection open until the response is complete. Otherwise, the master truncates a long response.
    socket.on("connect", () => socket.write(`${line}\n`));
    socket.on("data", (chunk: string) => {
      text += chunk;
      if (!chunk.endsWith("\n")) return;
      // After this message, the master sends no empty line, and skips the other commands.
      if (FAILURES.unavailable.test(text)) fail("the worker does not run");
      else if (splitParts(text).length >= count) socket.end();
    });
    socket.on("error", ({ message }) => fail(message));
    socket.on("close", () => {
      const parts = splitParts(text);
      if (parts.length >= count) resolve(parts);
      else fail("it closed the connection");
    });
  });
}
