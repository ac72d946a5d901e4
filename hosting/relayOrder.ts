/**
 * Decides when an update replaces a relay. Usually that is before the nodes, because a new version of another service
 * may need a new name or port of the relay. A new image `ha` replaces the balancer too. The relay then waits for that
 * moment, so that the site is interrupted only once.
 */
import { isDeepStrictEqual } from "node:util";
import type { ComposeNodeModel } from "./compose/nodeModel";
import type { RelayPlan } from "./compose/relay";

/** The inputs of a relay, as declared or as recorded in Pulumi's state. */
export interface RelayVersion extends Pick<ComposeNodeModel, "networks" | "service"> {
  __plan: RelayPlan;
  /** The TCP ports that the image of the nodes exposes. */
  __exposed?: number[];
}

/** Whether the recorded relay can serve all callers of the declared one until the balancer is replaced. */
export function canWaitForBalancer(recorded: RelayVersion, declared: RelayVersion): boolean {
  return isDeepStrictEqual(pickEndpoints(recorded), pickEndpoints(declared));
}

/** The names and ports at which callers reach a relay, and the address to which it forwards. */
function pickEndpoints({ networks, service, __exposed = [], __plan }: RelayVersion) {
  return {
    networks,
    names: service.networks,
    published: service.ports,
    port: __plan.port,
    otherPorts: new Set([...__plan.others, ...__exposed]),
    balancer: __plan.balancer.address,
  };
}
