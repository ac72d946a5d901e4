/** The plan of a lab on a Docker Swarm. */
import { join } from "node:path";
import { parseDockerfile, readDockerfile } from "../lib/engine/dockerfile";
import { PROXY_PORTS } from "../lib/haproxy/ports";
import { readApp, type App } from "../lib/plan/app";
import { planContainers } from "../lib/plan/planTopology";
import type { Topology } from "../lib/plan/topology";
import type { LabConfig } from "../lib/settings/labConfig";
import { refuse } from "../lib/settings/refuseIfAny";
import { explainMoveToSwarm } from "../lib/settings/swarmSettings";
import { hasResource, type Recorded } from "../lib/state/lookup";
import type { SwarmOrder } from "../summary/containers";

/** Placement constraints: which engines may run nodes. */
export const listConstraints = ({ placement }: LabConfig) =>
  placement === "" ? [] : [placement.replaceAll(" ", "")];

/** Nodes with Serf stop first, because two members cannot have the same name. */
export function planOrder({ updateOrder }: LabConfig, { folder, hasAgent }: App): SwarmOrder {
  const { stages } = parseDockerfile(folder ? readDockerfile(join(folder, "Dockerfile")) : "");
  const check = stages.at(-1)?.instructions.findLast(({ name }) => name === "HEALTHCHECK");
  return {
    startsFirst: !hasAgent && updateOrder !== "stop-first",
    hasHealthcheck: /^CMD\b/i.test(check?.args ?? ""),
    hasAgent,
  };
}

/** A Swarm task cannot have a fixed address, so containers are addressed by name. */
export function planSwarm(config: LabConfig, recorded?: Recorded): Topology {
  if (recorded && hasResource(recorded, "ComposeProject")) {
    refuse(
      `orchestrator: got "swarm", expected docker, because stack ${config.stack} runs a Compose project, ` +
        `whose services and volumes a Swarm would not have; ${explainMoveToSwarm()}`,
    );
  }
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
