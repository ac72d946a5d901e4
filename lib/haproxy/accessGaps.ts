/** Paths by which visitors can evade a rule of the balancer. Such a rule is refused, and the message names the path. */
import { isLoopback } from "../engine/address";
import type { LabConfig } from "../settings/labConfig";
import { parsePublishAddress } from "../settings/publishAddress";
import { formatSet } from "../settings/hints";
import { planIpv6 } from "./ipv6";

/**
 * The parts of a request that a proxy can hide from the balancer. `connection` and `session` are HAProxy's terms for a
 * connection before and after the PROXY protocol header.
 */
export type HiddenRequestPart = "address" | "host" | "path" | "tls" | "connection" | "session";

export interface Gap {
  /**
   * `bypass`: requests do not pass through the balancer. `page`: a proxy replaces the balancer's error pages. `login`:
   * a proxy can lock everybody out of a site with a password.
   */
  kind: "bypass" | "page" | "login" | HiddenRequestPart;
  /** Names the path and the remedy. This text is stored in the state, so it must not contain a secret. */
  text: string;
}

/** The gaps that the settings cause. visitorPaths.ts finds the gaps of a compose file. */
export function listGaps(config: LabConfig): Gap[] {
  const { domain, nodePorts, orchestrator, publishAddress, publishMode, sharePorts } = config;
  const isSwarm = orchestrator === "swarm";
  const { ipv4 = "127.0.0.1" } = parsePublishAddress(publishAddress);
  const candidates: [applies: boolean, kind: Gap["kind"], text: string][] = [
    [
      !isSwarm && nodePorts !== 0 && domain === "" && !isLoopback(ipv4),
      "bypass",
      `the nodes have ports of their own on ${ipv4}, from ${nodePorts} on; to close them: ${formatSet("nodePorts", 0)}`,
    ],
    [
      Boolean(planIpv6(config).ipv6?.client),
      "address",
      `Docker hides the addresses of IPv6 visitors; to accept only IPv4: ${formatSet("publishAddress", ipv4)}`,
    ],
    [
      isSwarm && publishMode === "ingress",
      "address",
      `Docker's routing mesh hides the addresses of visitors; to avoid it: ${formatSet("publishMode", "host")}`,
    ],
    [
      sharePorts,
      "connection",
      "with sharePorts, all connections come from the shared proxy; write the rule with `http-request`",
    ],
  ];
  return candidates.flatMap(([applies, kind, text]) => (applies ? { kind, text } : []));
}

/** Formats the gaps of the given kinds, one per line; empty if there are none. */
export const formatGaps = (gaps: Gap[], ...kinds: Gap["kind"][]): string =>
  [...new Set(gaps.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text))]
    .map((text) => `\n  ${text}`)
    .join("");
