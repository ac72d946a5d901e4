/** The lab's balancer with what a public site adds: certificates, a password, alerts, and ports shared with other sites. */
import { isIPv4 } from "node:net";
import * as pulumi from "@pulumi/pulumi";
import {
  HaproxyConfig,
  hashForHaproxy,
  type HaproxyConfigArgs,
} from "../../components/haproxyConfig";
import type { SiteIdentity } from "../../components/identity";
import { LoadBalancer } from "../../components/loadBalancer";
import type { LabNetwork } from "../../components/network";
import type { PublishedPort } from "../../lib/engine/containerPlan";
import { STACK_LABEL } from "../../lib/engine/labels";
import { listVisitorPorts } from "../../lib/haproxy/ipv6";
import { PROXY_PORTS } from "../../lib/haproxy/ports";
import { buildDeclaration } from "../../lib/plan/declaration";
import { serversOf, type Topology } from "../../lib/plan/topology";
import { certificateVolume } from "../../lib/settings/certificate";
import type { LabConfig } from "../../lib/settings/labConfig";
import { LabResource, type Args } from "../../lib/site/labResource";
import type { Findings } from "../../lib/site/planSite";
import type { DeclaredNodes } from "../../rollout/components/rollout";
import type { Effects } from "../../summary/effects";
import type { SharedProxyInputs } from "../resources/sharedProxy";
import { SHARED_PROXY_VERSION, sharedProxyNameOf } from "../sharedProxy";

export interface PublicBalancerArgs {
  topology: Topology;
  /** Id of the image `ha`, which the shared proxy runs too. */
  image: pulumi.Input<string>;
  timeoutSeconds: number;
  /** Changes with the other services of a compose file. The nodes then have to pass their health check again. */
  serviceChanges?: pulumi.Input<string | undefined>;
  nodes: DeclaredNodes;
  network: LabNetwork;
  identity: SiteIdentity;
  findings: Pick<
    Findings,
    | "generations"
    | "hasUnfinishedPush"
    | "isRollback"
    | "uploads"
    | "leavesSharedProxy"
    | "mounts"
    | "toRestore"
  >;
}

interface DeclaredBalancer {
  haproxyConfig: HaproxyConfig;
  containerId: pulumi.Output<string>;
  spare: pulumi.Resource;
  /** What a preview does to the shared proxies. */
  effects: pulumi.Output<Effects | undefined>[];
}

/** The site's entry in a shared proxy. */
class SharedProxyEntry extends LabResource<SharedProxyInputs> {
  declare readonly __effects: pulumi.Output<Effects | undefined>;
}

export function declareBalancer(
  args: PublicBalancerArgs,
  opts: pulumi.ResourceOptions,
): DeclaredBalancer {
  const { topology, image, timeoutSeconds, serviceChanges, nodes, network, identity, findings } =
    args;
  const { config } = topology;
  const { ports, proxy } = topology.balancer;

  // With `sharePorts`, the shared proxy publishes the ports for visitors.
  const visitorPorts = [...listVisitorPorts(ports, "http"), ...listVisitorPorts(ports, "https")];
  const published = config.sharePorts
    ? ports.filter((port) => !visitorPorts.includes(port))
    : ports;
  const balancer = new LoadBalancer(
    "balancer",
    {
      container: { ...topology.balancer, ports: published },
      image,
      volumes: config.domain ? [buildCertificateMount(config)] : [],
      // A site that stops sharing its ports gets them back from the shared proxy before the balancer needs them.
      prepare: (parent) =>
        findings.leavesSharedProxy ? declareSharedProxies([], args, parent) : [],
      nodes,
      network,
      identity,
      findings,
    },
    opts,
  );
  // The shared proxy takes the ports as soon as the old balancer releases them, and holds visitors until the new one runs.
  const sharedProxies = config.sharePorts ? declareSharedProxies(proxy.names, args, balancer) : [];

  const { alertUrl, domain, sitePassword, stack, statsPassword, tlsCertificate } = config;
  const extraInputs: HaproxyConfigArgs["extraInputs"] = {};
  if (sitePassword) extraInputs.sitePasswordHash = hashForHaproxy(sitePassword, identity);
  if (tlsCertificate) extraInputs.tlsCertificate = pulumi.secret(tlsCertificate);
  if (alertUrl) {
    extraInputs.alerts = pulumi.secret({ url: alertUrl, site: domain.split(",")[0] || stack });
  }
  const haproxyConfig = new HaproxyConfig(
    "haproxy.cfg",
    {
      declaration: buildDeclaration(topology, serversOf(topology)),
      statsPassword,
      timeoutSeconds,
      balancer,
      nodes,
      identity,
      findings,
      recheckOn: serviceChanges,
      extraInputs,
    },
    { parent: balancer, dependsOn: sharedProxies },
  );
  const effects = sharedProxies.map(({ __effects }) => __effects);
  return { haproxyConfig, containerId: balancer.containerId, spare: balancer.spare, effects };
}

function buildCertificateMount({ namePrefix, stack }: LabConfig) {
  return {
    source: certificateVolume(namePrefix),
    // images/ha/src/certificates.ts writes here.
    target: "/var/lib/acme",
    labels: [{ label: STACK_LABEL, value: stack }],
  };
}

/**
 * Registers the site with the shared proxy of each address family.
 *
 * @param names the site's host names; none to leave the shared proxy
 */
function declareSharedProxies(
  names: string[],
  { image, network, nodes, topology }: PublicBalancerArgs,
  parent: LoadBalancer,
): SharedProxyEntry[] {
  const { address, containerName, ports, proxy } = topology.balancer;
  return listVisitorPorts(ports, "http").map(({ ip }) => {
    const ipv6 = isIPv4(ip) ? undefined : proxy.ipv6;
    const inputs: Args<SharedProxyInputs> = {
      names,
      container: sharedProxyNameOf(topology.config, ip),
      version: SHARED_PROXY_VERSION,
      title: `${containerName} of stack ${topology.stack}`,
      address,
      gateway: ipv6?.client || proxy.gateway,
      network: { name: network.name, address: ipv6?.entrance ?? proxy.entrance },
      __ports: listSharedPorts(ports, ip),
      __balancer: containerName,
      __image: image,
    };
    const name = isIPv4(ip) ? "entrance" : "entrance-ipv6";
    // The ports must not move before a changed balancer has passed its check.
    const opts = {
      parent,
      dependsOn: [...nodes.rolloutDone, parent.spare],
      outputs: ["__effects"],
    };
    return new SharedProxyEntry("Entrance", name, inputs, opts);
  });
}

/** The visitors' ports on one address. Inside its container, the shared proxy listens on the usual ports for both families. */
function listSharedPorts(ports: PublishedPort[], ip: string): PublishedPort[] {
  const shared: PublishedPort[] = [];
  for (const scheme of ["http", "https"] as const) {
    for (const port of listVisitorPorts(ports, scheme)) {
      if (port.ip === ip) shared.push({ ...port, internal: PROXY_PORTS[scheme] });
    }
  }
  return shared;
}
