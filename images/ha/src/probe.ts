/**
 * Runs health checks before a balancer exists; rollout/resources/health/probe.ts starts it. The argument is a {@link Probe} as
 * JSON. Prints why the nodes are unhealthy, and exits with one of {@link PROBE_EXIT}.
 */
import { PROBE_EXIT, type Probe } from "../../../lib/haproxy/protocol/probe";
import { speaksOnlyHttp2 } from "./checkHealth";
import { ONLY_HTTP2, waitUntilHealthy } from "./readiness";

/** A probe is short, because a node that restarts gets a new network namespace, which only a new container can join. */
const PROBE_FOR_MS = 3000;

export async function probe({ nodes, health }: Probe): Promise<number> {
  const { signal } = new AbortController();
  const wait = { deadline: Date.now() + PROBE_FOR_MS, onProgress: () => undefined, signal };
  try {
    await waitUntilHealthy(nodes, () => health, wait);
    return PROBE_EXIT.healthy;
  } catch (error) {
    const isHopeless = await speaksOnlyHttp2(nodes[0]);
    console.log(isHopeless ? ONLY_HTTP2 : (error as Error).message.replace(/^.*?: /, ""));
    return isHopeless ? PROBE_EXIT.hopeless : PROBE_EXIT.notYet;
  }
}
