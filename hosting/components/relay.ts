import type * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import { buildRelayModel, listPorts, type RelayPlan } from "../compose/relay";
import { matchNodes } from "../frontProxy/visitorPaths";
import { PROXY_PORTS } from "../../lib/haproxy/ports";
import type { Backend, Topology } from "../../lib/plan/topology";
import { LabResource } from "../../plugins/labResource";
import { buildComposeNodeInputs } from "./nodeInputs";

/** Plans the container of a service's relay, and the values for the relay's haproxy.cfg. */
export function planRelay(
  { balancer, config }: Pick<Topology, "balancer" | "config">,
  { app, nodes, relayPort, service: route }: Backend,
) {
  const { address, proxy } = balancer;
  const { relayPorts, model, port, service } = app.compose!;
  const hasVisitors = proxy.callers?.relays.includes(service);
  const node = buildRelayModel(model, service, relayPorts, hasVisitors);
  const http = route === "" ? PROXY_PORTS.http : undefined;
  const plan: RelayPlan = {
    port,
    balancer: { address, relay: relayPort, ...(http && { http }) },
    node: nodes[0].address,
    name: nodes[0].name,
    others: listPorts(model.services[service]),
    hasIpv6: Object.keys(node.networks!).some((key) => model.networks![key].enable_ipv6),
    ...(hasVisitors && { visitors: { nodes: matchNodes(config) } }),
  };
  return { node, plan };
}

export interface RelayArgs {
  backend: Backend;
  /** Id of the nodes' image, which declares the application's ports. */
  image: pulumi.Input<string>;
  /** Id of the image `ha`, which the relay runs. */
  balancerImage: pulumi.Input<string>;
  topology: Pick<Topology, "app" | "balancer" | "config" | "network">;
  identity: SiteIdentity;
}

/** Creates the container through which the other containers of a compose file call the nodes. */
export function createRelay(args: RelayArgs, opts: pulumi.CustomResourceOptions) {
  const { backend, image, balancerImage, topology, identity } = args;
  const { node, plan } = planRelay(topology, backend);
  const inputs = {
    ...buildComposeNodeInputs(backend.relay!, node, { image: balancerImage, topology, identity }),
    __plan: plan,
    __webImage: image,
  };
  return new LabResource("ComposeRelay", backend.relay!.name, inputs, opts);
}
