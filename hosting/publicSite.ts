/** What a public site has beside the lab: certificates, alerts, and ports that it can share with other sites. */
import * as pulumi from "@pulumi/pulumi";
import { HaproxyConfig, hashFor } from "../components/haproxyConfig";
import { LoadBalancer } from "../components/loadBalancer";
import type { Site } from "../components/site";
import type { Nodes } from "../components/webapp";
import { STACK_LABEL } from "../lib/engine/labels";
import { ENTRANCE_VERSION, entranceOf } from "../lib/haproxy/entrance";
import { isForVisitors } from "../lib/haproxy/ports";
import { certificateVolume } from "../lib/settings/certificate";
import type { EntranceInputs } from "../plugins/lab/entrance";
import { LabResource } from "../plugins/lab/labResource";

/** @param changes a text that changes with the other services of a compose file */
export function declareBalancer(
  site: Site,
  image: pulumi.Input<string>,
  nodes: Nodes,
  changes?: pulumi.Input<string | undefined>,
): HaproxyConfig {
  const { config, found, topology } = site;
  const { ports, proxy } = topology.balancer;
  const open = (names: string[], parent: pulumi.Resource) =>
    new LabResource("Entrance", "entrance", site, describeEntrance(site, image, names), {
      parent,
      dependsOn: nodes.last,
    });
  const balancer = new LoadBalancer("balancer", {
    ...{ site, image, nodes },
    transform: (container) => ({
      ...container,
      // The entrance has the ports for visitors.
      ports: config.sharePorts ? ports.filter((it) => !isForVisitors(it)) : ports,
      mounts: [...container.mounts, ...(config.domain ? [describeCertificates(site)] : [])],
    }),
    // It returns the ports to this site before the balancer needs them.
    prepare: (parent) => (found.leavesEntrance ? [open([], parent)] : []),
  });
  // It gets the ports as soon as the balancer leaves them. Visitors then wait there for the next one.
  const after = config.sharePorts ? [open(proxy.names, balancer)] : [];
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

function describeEntrance(
  { config, network, topology: { balancer } }: Site,
  image: pulumi.Input<string>,
  names: string[],
): EntranceInputs {
  const { address, ports, proxy } = balancer;
  return {
    names,
    container: entranceOf(config),
    version: ENTRANCE_VERSION,
    title: `${balancer.containerName} of stack ${config.stack}`,
    address,
    gateway: proxy.gateway,
    network: { name: network.name, address: proxy.entrance },
    __ports: ports.filter(isForVisitors),
    __balancer: balancer.containerName,
    __image: image,
  };
}
