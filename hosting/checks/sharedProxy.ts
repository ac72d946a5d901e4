/** Checks the ports that several sites share; see hosting/sharedProxy.ts. */
import { connectDocker } from "../../lib/engine/connect";
import { ignoreStopped } from "../../lib/engine/errors";
import { runInContainer } from "../../lib/engine/exec";
import { sharedProxyNameOf, LIST_SITES, parseSites } from "../sharedProxy";
import { listAddresses } from "../../lib/settings/publishAddress";
import { formatInvalidSetting } from "../../lib/settings/labConfig";
import type { DeclaredLab, Host } from "../../lib/checks/host";
import { formatShortList } from "../../lib/text/formatList";

interface SharedProxyFindings {
  /** The shared proxies whose ports this site may use, because it shares them or is the only site left there. */
  available: string[];
  problems: string[];
}

/** Finds problems that keep the site from sharing its ports. */
export async function checkSharedProxy(lab: DeclaredLab, host: Host): Promise<SharedProxyFindings> {
  const names = listAddresses(lab.config.publishAddress).map((ip) =>
    sharedProxyNameOf(lab.config, ip),
  );
  const results = await Promise.all(names.map((name) => checkProxyContainer(name, lab, host)));
  return {
    available: results.flatMap(({ available }) => available),
    // The IPv4 proxy and the IPv6 proxy list the same sites, so both report the same problem.
    problems: [...new Set(results.flatMap(({ problems }) => problems))],
  };
}

async function checkProxyContainer(
  name: string,
  { config, topology }: DeclaredLab,
  { containers, networks }: Host,
): Promise<SharedProxyFindings> {
  const proxy = containers.find((container) => container.name === name);
  if (!proxy) return { available: [], problems: [] };
  if (proxy.sharedProxyVersion === undefined) {
    const problem =
      `sharePorts: the shared proxy needs the name ${name}, which another container has; ` +
      `to rename that one: docker rename ${name} NAME`;
    return { available: [], problems: config.sharePorts ? [problem] : [] };
  }
  const container = connectDocker().getContainer(name);
  const { stdout = "" } = (await runInContainer(container, LIST_SITES).catch(ignoreStopped)) ?? {};
  // An interrupted update may have left the entry of a site whose network is gone.
  const otherNetworks = networks.flatMap((network) => (network.own ? [] : network.name));
  const otherSites = parseSites(stdout).filter(({ network }) =>
    otherNetworks.includes(network.name),
  );
  if (!config.sharePorts) return { available: otherSites.length === 0 ? [name] : [], problems: [] };

  const hostNames = topology.balancer.proxy.domain.split(" ");
  const taken = otherSites.flatMap(({ names, title }) =>
    names.filter((name) => hostNames.includes(name)).map((name) => `${name} leads to ${title}`),
  );
  const allowed = `names that lead to no other site on this server (${formatShortList(taken)})`;
  return {
    available: [name],
    problems: taken.length > 0 ? [formatInvalidSetting(config, "domain", allowed)] : [],
  };
}

/** The host for `checkPorts`: an available shared proxy counts as the site's own, so its ports are no conflict. */
export function releasePorts(host: Host, { available }: SharedProxyFindings): Host {
  const release = (container: Host["containers"][number]) =>
    available.includes(container.name) ? { ...container, own: true } : container;
  return { ...host, containers: host.containers.map(release) };
}
