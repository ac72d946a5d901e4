/** What only Docker's events say about the exit of a container. Docker keeps the last 256 events, until it restarts. */
import { text } from "node:stream/consumers";
import type Docker from "dockerode";
import { connectDocker } from "./connect";

/** @returns JSON; empty if there is no such event */
async function readLastEvent(id: string, event: string, since: number, until: number) {
  const filters = { container: [id], event: [event] };
  const events = await connectDocker().getEvents({ since, until, filters });
  return (await text(events)).trim().split("\n").at(-1)!;
}

const toSeconds = (time: string) => Date.parse(time) / 1000;

/** A restart erases the exit code from the container's state. */
export async function readLastExitCode({ Id, State }: Docker.ContainerInspectInfo) {
  const line = await readLastEvent(Id, "die", 1, toSeconds(State.StartedAt));
  if (!line) return undefined;
  const { Actor } = JSON.parse(line) as { Actor: { Attributes: { exitCode: string } } };
  return Number(Actor.Attributes.exitCode);
}

const LONGEST_JOB_S = 24 * 3600;
/** Docker logs a stop after the exit, once it has cleaned up. */
const CLEANUP_S = 10;

/** Whether a container has exited because of `docker stop`, or has run for too long to be a job. */
export async function wasStopped({ Id, State }: Docker.ContainerInspectInfo): Promise<boolean> {
  const exit = toSeconds(State.FinishedAt);
  if (exit - toSeconds(State.StartedAt) > LONGEST_JOB_S) return true;
  return (await readLastEvent(Id, "stop", exit, exit + CLEANUP_S)) !== "";
}

/** SIGKILL, plus 128. */
const KILLED = "137";

/**
 * Whether a container has got a signal from `docker kill`, `docker stop` or a process of the host. It may be gone. Running
 * into its own memory limit does not count.
 */
export async function wasKilled(id: string): Promise<boolean> {
  // The engine's clock can differ from this one, and it keeps the request open until that time.
  const { SystemTime } = (await connectDocker().info()) as { SystemTime: string };
  const read = (event: string) => readLastEvent(id, event, 1, toSeconds(SystemTime));
  const [kill, oom, die] = await Promise.all(["kill", "oom", "die"].map(read));
  return kill !== "" || (oom === "" && die.includes(`"exitCode":"${KILLED}"`));
}
