/** Checks the host ports of the balancer, which a spare balancer cannot try, because the running one holds them. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../engine/containerPlan";
import { PROXY_PORTS } from "../haproxy/ports";
import { findSharedHostPort, withoutOutputs } from "./containerArgs";

const FILE = "components/loadBalancer.ts";

/** @throws pulumi.RunError if Docker would refuse the container */
export function checkBalancerArgs(
  plan: ContainerPlan,
  containerArgs: docker.ContainerArgs,
  resource: pulumi.Resource,
): void {
  const args = withoutOutputs(containerArgs);
  const problem = findSharedHostPort([args]);
  if (problem) throw new pulumi.RunError(`${FILE}: ${problem}`);

  const planned = plan.ports.find(({ internal }) => internal === PROXY_PORTS.http);
  const { ports = [] } = args;
  if (!planned || !Array.isArray(ports)) return;
  if (ports.some(({ external }) => typeof external !== "number" || external === planned.external))
    return;
  void pulumi.log.warn(
    `${FILE}: \`ports\` lacks httpPort, so nobody can open the site at port ${planned.external}. ` +
      "To add a port, write: ports: [...container.ports, { … }]",
    resource,
  );
}
