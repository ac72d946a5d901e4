import type * as pulumi from "@pulumi/pulumi";
import type { Site } from "../../components/site";
import { describeRelay, listPorts, type RelayPlan } from "../compose/relay";
import { matchNodes } from "../frontProxy/visitorPaths";
import { PROXY_PORTS } from "../../lib/haproxy/ports";
import type { Backend, Topology } from "../../lib/plan/topology";
import { LabResource } from "../../plugins/labResource";
import { describeComposeNode } from "./composeNode";

/** The container of a backend's relay, and what its haproxy.cfg is made of. */
export function planRelay(
  { balancer, config }: Topology,
  { app, nodes, relayPort, service: name }: Backend,
) {
  const { address, proxy } = balancer;
  const { kept, model, port, service } = app.compose!;
  const isOther = name !== "";
  const hasVisitors = proxy.callers?.relays.includes(service);
  const node = describeRelay(model, service, kept, hasVisitors);
  const http = isOther ? undefined : PROXY_PORTS.http;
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

/**
 * Creates the container that leads other containers of a compose file to the nodes.
 *
 * @param image of the nodes; it says which ports the application has
 * @param ha image of the balancer
 */
export function createRelay(
  site: Site,
  backend: Backend,
  image: pulumi.Input<string>,
  ha: pulumi.Input<string>,
  opts: pulumi.CustomResourceOptions,
) {
  const { node, plan } = planRelay(site.topology, backend);
  const inputs = {
    ...describeComposeNode(site, backend.relay!, ha, node),
    __plan: plan,
    __webImage: image,
  };
  return new LabResource("ComposeRelay", backend.relay!.name, site, inputs, opts);
}
