import { callConfigurator } from "../haproxy/client";
import type { ClusterView } from "../haproxy/protocol/control";

const TIMEOUT_MS = 10_000;

export class ConfiguratorUnavailable extends Error {}

/**
 * The nodes as each part of a running balancer sees them.
 *
 * @throws if the configurator does not respond
 */
export async function readCluster({
  id,
  containerName,
}: Record<"id" | "containerName", string>): Promise<ClusterView> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const outcome = await callConfigurator(id, { do: "cluster" }, { signal }).catch(
    (error: Error) => {
      if (!signal.aborted) throw error;
      return { unavailable: `nothing within ${TIMEOUT_MS / 1000} s` };
    },
  );
  if ("done" in outcome && outcome.cluster) return outcome.cluster;
  let reason = "a response without nodes";
  if ("unavailable" in outcome) reason = outcome.unavailable;
  else if ("refused" in outcome) reason = outcome.refused;
  throw new ConfiguratorUnavailable(
    `the configurator in ${containerName} does not respond: ${reason}`,
  );
}
