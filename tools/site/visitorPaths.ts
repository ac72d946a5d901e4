/** Finds out whether and where visitors reach a deployed site through the proxies in front of it. */
import type Docker from "dockerode";
import { isLoopback } from "../../lib/engine/address";
import { connectDocker } from "../../lib/engine/connect";
import type { Visit } from "../../lib/haproxy/protocol/visit";
import { ALL_IPV4 } from "../../lib/settings/publishAddress";
import { listVisitorPaths } from "../../rollout/state";
import {
  awaitPath,
  explainUnconfirmed,
  listProxyContainers,
  type PathResults,
  type VisitorPath,
} from "../../rollout/visitorPath";
import type { Stack } from "../stack/stack";

/** Where visitors open a site. */
export interface SiteAddress {
  url: string;
  publishAddress: string;
  /** The host name that the proxy expects. It is not in the URL, because it can point to another machine. */
  name?: string;
}

export interface TriedPaths {
  /** One reason for each path on which no request is known to reach the balancer. */
  unconfirmed: string[];
  /** The address of a proxy in front of the web service. The balancer's own lacks what that proxy serves itself. */
  proxy?: SiteAddress;
}

export async function tryVisitorPaths(stack: Stack): Promise<TriedPaths> {
  const reasons = new Set<string>();
  let proxy: SiteAddress | undefined;
  for (const { balancer, path, suffix } of listVisitorPaths(await stack.readState())) {
    const kept = { ...path, proxies: path.proxies.filter(({ isReplaced }) => !isReplaced) };
    const { Image: image } = await connectDocker().getContainer(balancer).inspect();
    const results = await awaitPath(kept, { image });
    const reason = explainUnconfirmed(kept, results);
    if (reason) reasons.add(reason);
    if (!suffix) proxy = await findProxyAddress(kept, results);
  }
  return { unconfirmed: [...reasons], proxy: reasons.size === 0 ? proxy : undefined };
}

async function findProxyAddress(path: VisitorPath, results: PathResults) {
  for (const proxy of path.proxies) {
    const arrived = proxy.visits.filter((_, i) => results[proxy.service][i]?.isViaBalancer);
    const ports = (await listProxyContainers(path, proxy)).flatMap(({ Ports }) => Ports ?? []);
    const address = chooseAddress(arrived, ports);
    if (address) return address;
  }
  return undefined;
}

/** @param arrived the requests to a proxy's container that have reached the balancer */
export function chooseAddress(arrived: Visit[], ports: Docker.Port[]): SiteAddress | undefined {
  const published = ports.filter(({ IP = ":", Type }) => Type === "tcp" && !IP.includes(":"));
  // No certificate is valid for an address.
  const plainFirst = arrived.toSorted((a, b) => Number(a.isTls) - Number(b.isTls));
  for (const { host, isTls, path, port } of plainFirst) {
    const binding = published.find(({ PrivatePort }) => PrivatePort === port);
    if (!binding) continue;
    const { IP, PublicPort } = binding;
    const origin = `${isTls ? "https" : "http"}://${IP === ALL_IPV4 ? "127.0.0.1" : IP}:${PublicPort}`;
    const url = path === "/" ? origin : origin + path;
    return { url, publishAddress: IP, name: isLoopback(host) ? undefined : host };
  }
  return undefined;
}
