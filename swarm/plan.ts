/** The plan of a lab on a Docker Swarm. */
import { PROXY_PORTS } from "../lib/haproxy/ports";
import { readApp } from "../lib/plan/app";
import { planContainers } from "../lib/plan/planTopology";
import type { Topology } from "../lib/plan/topology";
import type { LabConfig } from "../lib/settings/labConfig";

/** Placement constraints: which engines may run nodes. */
export const listConstraints = ({ placement }: LabConfig) =>
  placement === "" ? [] : [placement.replaceAll(" ", "")];

/** A Swarm task cannot have a fixed address, so containers are addressed by name. */
export function planSwarm(config: LabConfig): Topology {
  const topology = planContainers(config, readApp(config));
  const { httpPort, httpsPort, statsPort, registry, registryUser, registryPassword } = config;
  const { http, https, stats } = PROXY_PORTS;
  const { balancer, images } = topology;
  // A Swarm publishes ports on all addresses. The admin CLI has no password, so it is not published there.
  const publish = (internal: number, external: number) => ({ internal, external, ip: "0.0.0.0" });
  const ports = [publish(http, httpPort)];
  if (statsPort !== 0) ports.push(publish(stats, statsPort));
  if (balancer.proxy.tls) ports.push(publish(https, httpsPort));
  const inRegistry = (name: string) => `${registry}/${name}`;
  return {
    ...topology,
    network: { ...topology.network, driver: "overlay", attachable: true },
    // The login is for the registry's host. A path after the host is only a part of the image names.
    registry: {
      server: registry.split("/")[0],
      username: registryUser,
      password: registryPassword,
    },
    images: {
      base: inRegistry(images.base),
      ha: inRegistry(images.ha),
      webapp: inRegistry(images.webapp),
    },
    balancer: {
      ...balancer,
      ports,
      proxy: { ...balancer.proxy, byName: true },
    },
    // The stop signal arrives before the balancers know that the node is leaving, so allow time for the drain too.
    nodes: topology.nodes.map((node) => ({
      ...node,
      stopSeconds: topology.drainTimeout + node.stopSeconds,
    })),
  };
}
