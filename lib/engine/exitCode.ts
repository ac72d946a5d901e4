import { text } from "node:stream/consumers";
import type Docker from "dockerode";
import { connectDocker } from "./connect";

/**
 * A restart erases the exit code, so only Docker's events have it.
 *
 * @returns undefined if the exit is not among the 256 events that Docker keeps
 */
export async function readLastExitCode({ Id, State }: Docker.ContainerInspectInfo) {
  const events = await connectDocker().getEvents({
    since: 1,
    until: Date.parse(State.StartedAt) / 1000,
    filters: { container: [Id], event: ["die"] },
  });
  const line = (await text(events)).trim().split("\n").at(-1);
  if (!line) return undefined;
  const { Actor } = JSON.parse(line) as { Actor: { Attributes: { exitCode: string } } };
  return Number(Actor.Attributes.exitCode);
}
