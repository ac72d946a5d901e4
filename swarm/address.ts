import { connectDocker } from "../lib/engine/connect";

/** The address at which the other engines of the Swarm, and usually other hosts too, reach the engine. */
export async function readSwarmAddress(): Promise<string | undefined> {
  const { Swarm } = (await connectDocker().info()) as { Swarm?: { NodeAddr?: string } };
  return Swarm?.NodeAddr || undefined;
}
