import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { Duplex, PassThrough } from "node:stream";
import { finished } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { withSharedLogin } from "./dockerCli";
import type { Endpoint } from "./endpoint";

/** The command that connects to an engine. Docker's CLI finds the certificates, but over ssh it would log in twice. */
function buildDialCommand({ address, context }: Endpoint): string[] {
  const dial = ["system", "dial-stdio"];
  if (!address.startsWith("ssh:")) {
    return ["docker", ...(context ? ["--context", context] : ["--host", address]), ...dial];
  }
  const host = new URL(address);
  const socket = decodeURIComponent(host.pathname);
  host.pathname = "";
  // A shell on the remote machine parses the arguments after the host.
  const engine = socket.length > 1 ? ["--host", `'unix://${socket}'`] : [];
  return ["ssh", "-T", "--", host.href, "docker", ...engine, ...dial];
}

/**
 * Connects to an engine through a child process's stdin and stdout. If the process fails, the connection is destroyed
 * with its stderr as the error.
 *
 * @returns a stream with the socket methods that Node's HTTP client calls
 */
export function connectProgram(endpoint: Endpoint): Duplex {
  const [command, ...args] = buildDialCommand(endpoint);
  const program = spawn(command, args, { env: withSharedLogin(process.env) });
  const { stdin, stdout, stderr } = program;
  // Errors and the end of these pipes are ignored: the process's exit gives the better reason.
  const writable = new PassThrough();
  const readable = new PassThrough();
  writable.pipe(stdin.on("error", () => undefined));
  stdout.pipe(readable, { end: false });
  // @ts-expect-error Node.js accepts a pair of its own streams, but its types name only web streams.
  const socket = Duplex.from({ readable, writable });
  // Unlike a real socket, this stream emits an error when it is destroyed, even if no request listens any more.
  socket.on("error", () => undefined);
  let idleTimer: NodeJS.Timeout | undefined;
  socket.on("close", () => {
    clearTimeout(idleTimer);
    stdin.destroy();
    // While a stream is open, Docker's CLI ignores the first two SIGTERMs.
    program.kill("SIGKILL");
  });
  // Node's HTTP agent keeps an idle connection until it closes, and a call on this one would never get a response.
  socket.on("end", () => socket.destroy());
  let problem = "";
  stderr.on("data", (text: Buffer) => {
    problem += text.toString();
  });
  program.on("error", (error) => socket.destroy(error));
  program.on("exit", (code) => {
    const close = () => {
      stderr.destroy();
      if (code === 0) readable.end();
      else socket.destroy(new Error(problem.trim() || `${command} exited with ${code}`));
    };
    // The ssh master process of the shared connection can keep stderr open.
    void Promise.race([finished(stderr), delay(500)]).then(close);
  });
  const handles = [program, stdin, stdout, stderr] as unknown as Socket[];
  const forward = (method: "ref" | "unref") => () => {
    for (const handle of handles) handle[method]();
    return socket;
  };
  return Object.assign(socket, {
    ref: forward("ref"),
    // This lets Node exit while the connection is idle.
    unref: forward("unref"),
    setKeepAlive: () => socket,
    setNoDelay: () => socket,
    // The agent calls this after each response, and ignores the event during a call.
    setTimeout(ms: number) {
      clearTimeout(idleTimer);
      if (ms > 0) idleTimer = setTimeout(() => socket.emit("timeout"), ms).unref();
      return socket;
    },
  });
}
