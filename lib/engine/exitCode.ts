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

/** Whether `docker stop` or `docker kill` has ended a container. Docker can log the signal just after the exit. */
export const wasSignalled = async ({ Id, State }: Docker.ContainerInspectInfo) =>
  (await readLastEvent(Id, "kill", toSeconds(State.StartedAt), toSeconds(State.FinishedAt) + 2)) !==
  "";
