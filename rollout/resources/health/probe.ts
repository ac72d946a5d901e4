/** Waits until nodes pass their health check, when there is no balancer yet. */
import { connectDocker } from "../../../lib/engine/connect";
import { readLogs } from "../../../lib/engine/logs";
import { removeContainer } from "../../../lib/engine/remove";
import { PROBE_EXIT, type Probe } from "../../../lib/haproxy/protocol/probe";
import type { Context } from "../../../lib/provider/resourceType";
import { retryUntilDone, nameById } from "../balancer";
import type { WatchTargets } from "./watch";

interface ProbeOptions extends Pick<WatchTargets, "mayReject"> {
  /** Container ids by node name. */
  ids: Record<string, string>;
  /** The balancer's image. */
  image: string;
  /** By default, the timeout of the resource. */
  seconds?: number;
}

/**
 * Runs images/ha/src/probe.ts in the network of the first node.
 *
 * @throws Error with the cause, if a node is still unhealthy at the timeout or cannot become healthy
 */
export async function probeNodes(
  probe: Probe,
  { ids, image, mayReject, seconds }: ProbeOptions,
  context: Context,
): Promise<void> {
  const [first] = probe.nodes;
  const runProbe = async () => {
    const container = await connectDocker().createContainer({
      Image: image,
      Entrypoint: ["node", "/opt/configurator/configurator.js", "probe"],
      Cmd: [JSON.stringify(probe)],
      HostConfig: { NetworkMode: `container:${ids[first.name]}` },
    });
    try {
      await container.start();
      const { StatusCode } = (await container.wait()) as { StatusCode: number };
      if (StatusCode === PROBE_EXIT.healthy) return undefined;
      const reason = (await readLogs(container)).trim();
      return StatusCode === PROBE_EXIT.hopeless ? { refused: reason } : { unavailable: reason };
    } catch (error) {
      return { unavailable: `${first.name} (not checked: ${(error as Error).message})` };
    } finally {
      await removeContainer(container);
    }
  };
  const awaited = {
    names: nameById(ids),
    appPort: first.port,
    waitingFor: Object.keys(ids),
    findNewCheck: () => probe.health,
    mayReject,
  };
  await retryUntilDone(context, awaited, runProbe, { seconds });
}
