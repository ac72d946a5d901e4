/** Paths of visitors on which a rule of the balancer cannot hold. Such a rule is refused, and the message names the path. */
import { isLoopback } from "../engine/address";
import type { LabConfig } from "../settings/labConfig";
import { parsePublishAddress } from "../settings/publishAddress";
import { planIpv6 } from "./ipv6";

/**
 * What the balancer does not get as the visitor has sent it. `connection` and `session` are HAProxy's words for a connection
 * before and after the PROXY protocol.
 */
export type Hidden = "address" | "host" | "path" | "tls" | "connection" | "session";

export interface Gap {
  /**
   * `bypass`: the requests do not pass the balancer. `page`: a proxy replaces the balancer's error pages. `login`: with a
   * password, a proxy can keep everybody out.
   */
  kind: "bypass" | "page" | "login" | Hidden;
  /** Names the path and what helps. The state has this text, so it contains no secret. */
  text: string;
}

/** The gaps that the settings cause. compose/visitorPaths.ts finds those of a compose file. */
export function listGaps(config: LabConfig): Gap[] {
  const { domain, nodePorts, orchestrator, publishAddress, publishMode, sharePorts } = config;
  const isSwarm = orchestrator === "swarm";
  const { ipv4 = "127.0.0.1" } = parsePublishAddress(publishAddress);
  const candidates: [applies: boolean, kind: Gap["kind"], text: string][] = [
    [
      !isSwarm && nodePorts !== 0 && domain === "" && !isLoopback(ipv4),
      "bypass",
      `the nodes have ports of their own on ${ipv4}, from ${nodePorts} on; to close them: npx pulumi config set nodePorts 0`,
    ],
    [
      Boolean(planIpv6(config).ipv6?.client),
      "address",
      `Docker hides the addresses of IPv6 visitors; to accept only IPv4: npx pulumi config set publishAddress ${ipv4}`,
    ],
    [
      isSwarm && publishMode === "ingress",
      "address",
      "Docker's routing mesh hides the addresses of visitors; to avoid it: npx pulumi config set publishMode host",
    ],
    [
      sharePorts,
      "connection",
      "with sharePorts, all connections come from the shared proxy; write the rule with `http-request`",
    ],
  ];
  return candidates.flatMap(([applies, kind, text]) => (applies ? { kind, text } : []));
}

/** The gaps of some kinds, each on a line of its own; empty if there are none. */
export const formatGaps = (gaps: Gap[], ...kinds: Gap["kind"][]): string =>
  [...new Set(gaps.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text))]
    .map((text) => `\n  ${text}`)
    .join("");
