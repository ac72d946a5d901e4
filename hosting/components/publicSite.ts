/** What a public site has beside the lab: certificates, alerts, and ports that it can share with other sites. */
import { isIPv4 } from "node:net";
import * as pulumi from "@pulumi/pulumi";
import { HaproxyConfig, hashFor } from "../../components/haproxyConfig";
import { LoadBalancer } from "../../components/loadBalancer";
import type { Site } from "../../components/site";
import type { Nodes } from "../../components/webapp";
import { STACK_LABEL } from "../../lib/engine/labels";
import { ENTRANCE_VERSION, entranceOf } from "../sharedProxy";
import { listVisitorPorts } from "../../lib/haproxy/ipv6";
import { PROXY_PORTS } from "../../lib/haproxy/ports";
import { certificateVolume } from "../../lib/settings/certificate";
import type { EntranceInputs } from "../resources/sharedProxy";
import { LabResource } from "../../plugins/labResource";

/** @param changes a text that changes with the other services of a compose file */
export function declareBalancer(
  site: Site,
  image: pulumi.Input<string>,
  nodes: Nodes,
  changes?: pulumi.Input<string | undefined>,
): HaproxyConfig {
  const { config, found, topology } = site;
  const { ports, proxy } = topology.balancer;
  const forVisitors = [...listVisitorPorts(ports, "http"), ...listVisitorPorts(ports, "https")];
  const open = (names: string[], parent: pulumi.Resource) =>
    listVisitorPorts(ports, "http").map(({ ip }) => {
      const name = isIPv4(ip) ? "entrance" : "entrance-ipv6";
      const inputs = describeEntrance(site, image, names, ip);
      return new LabResource("Entrance", name, site, inputs, { parent, dependsOn: nodes.last });
    });
  const balancer = new LoadBalancer("balancer", {
    site,
    image,
    nodes,
    transform: (container) => ({
      ...container,
      // The entrance has the ports for visitors.
      ports: config.sharePorts ? ports.filter((port) => !forVisitors.includes(port)) : ports,
      mounts: [...container.mounts, ...(config.domain ? [describeCertificates(site)] : [])],
    }),
    // It returns the ports to this site before the balancer needs them.
    prepare: (parent) => (found.leavesEntrance ? open([], parent) : []),
  });
  // It gets the ports as soon as the balancer leaves them. Visitors then wait there for the next one.
  const after = config.sharePorts ? open(proxy.names, balancer) : [];
  const { alertUrl: url, domain, sitePassword, stack, tlsCertificate } = config;
  const more = {
    ...(sitePassword && { sitePasswordHash: hashFor(site, sitePassword) }),
    ...(tlsCertificate && { tlsCertificate: pulumi.secret(tlsCertificate) }),
    ...(url && { alerts: pulumi.secret({ url, site: domain.split(",")[0] || stack }) }),
    __steps: pulumi
      .all([pulumi.all(nodes.steps), changes])
      .apply(([steps, last]) => [...steps, ...(last ? [last] : [])]),
  };
  return new HaproxyConfig("haproxy.cfg", { site, balancer, nodes, more, after });
}

const describeCertificates = ({ config }: Site) => ({
  type: "volume",
  source: certificateVolume(config.namePrefix),
  // images/ha/src/certificates.ts writes there.
  target: "/var/lib/acme",
  volumeOptions: { labels: [{ label: STACK_LABEL, value: config.stack }] },
});

/** @param ip the address of the host at which it has the ports */
function describeEntrance(
  { config, network, topology: { balancer } }: Site,
  image: pulumi.Input<string>,
  names: string[],
  ip: string,
): EntranceInputs {
  const { address, ports, proxy } = balancer;
  const ipv6 = isIPv4(ip) ? undefined : proxy.ipv6;
  return {
    names,
    container: entranceOf(config, ip),
    version: ENTRANCE_VERSION,
    title: `${balancer.containerName} of stack ${config.stack}`,
    address,
    gateway: ipv6?.client || proxy.gateway,
    network: { name: network.name, address: ipv6?.entrance ?? proxy.entrance },
    // The shared proxy has the usual ports for both families.
    __ports: (["http", "https"] as const).flatMap((scheme) =>
      listVisitorPorts(ports, scheme)
        .filter((port) => port.ip === ip)
        .map((port) => ({ ...port, internal: PROXY_PORTS[scheme] })),
    ),
    __balancer: balancer.containerName,
    __image: image,
  };
}
