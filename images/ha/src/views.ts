/** The state that the balancers of a Swarm send each other. It has to fit into the small response of a Serf query. */
import { createHash } from "node:crypto";
import type { BalancerView, ClusterView } from "../../../lib/haproxy/protocol/control";
import { isServing } from "../../../lib/haproxy/serverStatus";

/** Serf limits a response to 1024 bytes, including Serf's own data. */
const MAX_CHARACTERS = 700;

/**
 * Formats a balancer's state as one line: a digest of haproxy.cfg and of the servers that serve, with addresses, then
 * the name and status of all other servers.
 */
export function formatBalancerView(
  { servers = [], file }: Pick<ClusterView, "servers" | "file">,
  text: string,
): string {
  const serving = servers
    .filter(isServing)
    .map(({ name, address, port }) => `${name}=${address}:${port}`)
    .sort()
    .join(" ");
  const wanted = new Set(file.map(({ name }) => name));
  const others = servers
    .filter((server) => wanted.has(server.name) && !isServing(server))
    .map(({ name, status }) => `${name} is ${status}`);
  const digest = createHash("sha256").update(`${text}\n${serving}`).digest("hex").slice(0, 12);
  return `${digest} ${others.join(", ")}`.slice(0, MAX_CHARACTERS).trim();
}

/** Parses the lines of {@link formatBalancerView}, which are given by balancer name. */
export function parseViews(responses: Record<string, string>): BalancerView[] {
  return Object.entries(responses).map(([name, line]) => {
    const [serving, ...waiting] = line.trim().split(" ");
    return { name, serving, waiting: waiting.join(" ") };
  });
}
