import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { Duplex, PassThrough } from "node:stream";
import { finished } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { withSharedLogin } from "./dockerCli";
import type { Endpoint } from "./endpoint";

/** The program that connects to an engine. Docker's CLI finds the certificates, but with ssh it would log in twice. */
function chooseProgram({ address, context }: Endpoint): string[] {
  const dial = ["system", "dial-stdio"];
  if (!address.startsWith("ssh:")) {
    return ["docker", ...(context ? ["--context", context] : ["--host", address]), ...dial];
  }
  const host = new URL(address);
  const socket = decodeURIComponent(host.pathname);
  host.pathname = "";
  // A shell on the other machine reads the words after the host.
  const engine = socket.length > 1 ? ["--host", `'unix://${socket}'`] : [];
  return ["ssh", "-T", "--", host.href, "docker", ...engine, ...dial];
}

/**
 * Connects to an engine through the standard input and output of a program. If the program fails, the connection ends with what
 * it wrote to its standard error.
 *
 * @returns a stream with the functions of a network socket that Node's HTTP client calls
 */
export function connectProgram(endpoint: Endpoint): Duplex {
  const [command, ...words] = chooseProgram(endpoint);
  const program = spawn(command, words, { env: withSharedLogin(process.env) });
  const { stdin, stdout, stderr } = program;
  // The end of the program says why it does not read or write any more.
  const writable = new PassThrough();
  const readable = new PassThrough();
  writable.pipe(stdin.on("error", () => undefined));
  stdout.pipe(readable, { end: false });
  const socket = Duplex.from({ readable, writable });
  socket.on("close", () => {
    stdin.destroy();
    // While a stream is open, Docker's CLI continues after the first two SIGTERMs.
    program.kill("SIGKILL");
  });
  // Node's HTTP agent keeps an idle connection until it closes, and a call on this one would never get a response.
  socket.on("end", () => socket.destroy());
  let problem = "";
  stderr.on("data", (text: Buffer) => (problem += text.toString()));
  program.on("error", (error) => socket.destroy(error));
  program.on("exit", (code) => {
    const end = () => {
      stderr.destroy();
      if (code === 0) readable.end();
      else socket.destroy(new Error(problem.trim() || `${command} ended with ${code}`));
    };
    // A process of ssh that keeps the shared connection can keep stderr open.
    void Promise.race([finished(stderr), delay(500)]).then(end);
  });
  const parts = [program, stdin, stdout, stderr] as unknown as Socket[];
  const change = (does: "ref" | "unref") => () => {
    for (const part of parts) part[does]();
    return socket;
  };
  const ignore = () => socket;
  const ignored = { setKeepAlive: ignore, setNoDelay: ignore, setTimeout: ignore };
  // Without references, Node can end while the connection is idle.
  return Object.assign(socket, { ref: change("ref"), unref: change("unref"), ...ignored });
}
