/** Talks to the Serf agent in this container, through the command `serf`. */
import { execFile, spawn, type ExecFileException } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import type { Member } from "../../../lib/haproxy/protocol/control";

const COMMAND_TIMEOUT_MS = 2000;
const CONNECT_EVERY_MS = 200;

/**
 * Log lines that require a new run: a member has changed, or a query has requested one of the configurator's files.
 * The agent logs a member event after the change, so the list of members is already up to date.
 */
const RELEVANT_LINE = / serf: EventMember| agent: Received event: query: /;

/**
 * Follows the agent's log, because Serf's event handlers and its event stream are 1 to 3 s late. A new connection
 * replays the last lines, so no change is missed. Never returns.
 *
 * @param onChange called after each relevant line, and when the connection is lost
 */
export async function followSerf(onChange: () => void): Promise<never> {
  for (;;) {
    const monitor = spawn("serf", ["monitor"], { stdio: ["ignore", "pipe", "ignore"] });
    // Without a listener, a failed spawn, for example at the engine's process limit, would crash the configurator.
    monitor.on("error", ({ message }) => console.error(message));
    for await (const line of createInterface(monitor.stdout)) {
      if (RELEVANT_LINE.test(line)) onChange();
    }
    // The agent has exited, or has not started yet.
    onChange();
    await delay(CONNECT_EVERY_MS);
  }
}

/** A member in the output of `serf members`. */
interface SerfMember {
  name: string;
  /** With the port. */
  addr: string;
  status: Member["status"];
  tags: Record<string, string> | null;
}

/** The members that the agent knows; undefined if it does not respond within 2 s. */
export async function readMembers(): Promise<Member[] | undefined> {
  const output = await runSerf<{ members: SerfMember[] }>("members").catch(ignoreNoAgent);
  return output?.members.map(({ name, addr, status, tags }) => {
    const { role = "", origin = "" } = tags ?? {};
    return { name, address: addr.split(":")[0], status, role, origin };
  });
}

/**
 * Sends a Serf query to all balancers of a Swarm.
 *
 * @returns the responses by balancer name; balancers that do not respond within a second are missing
 */
export async function queryBalancers(query: string): Promise<Record<string, string>> {
  const options = ["-no-ack", "-timeout=1s", "-tag=role=balancer", query];
  return (await runSerf<{ Responses: Record<string, string> }>("query", ...options)).Responses;
}

async function runSerf<Output>(command: string, ...options: string[]): Promise<Output> {
  const limits = { timeout: COMMAND_TIMEOUT_MS, maxBuffer: 2 ** 24 };
  const args = [command, "-format=json", ...options];
  const { stdout } = await promisify(execFile)("serf", args, limits);
  return JSON.parse(stdout) as Output;
}

/** `serf` exits with 1 without an agent, and is killed at its timeout. Other errors must not stop the configurator either. */
function ignoreNoAgent({ code, killed, message }: ExecFileException): undefined {
  if (code !== 1 && !killed) console.error(message);
}
