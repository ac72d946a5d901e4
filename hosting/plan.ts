import { listPorts } from "./compose/relay";
import { findVisitorPaths } from "./frontProxy/visitorPaths";
import { classifyRules } from "../lib/haproxy/customRules";
import { planForwarding } from "../lib/haproxy/forwarding";
import { OTHER_RELAY_PORTS, RELAY_PORT } from "../lib/haproxy/ports";
import { isExampleApp } from "../lib/plan/app";
import { planHealthCheck } from "../lib/plan/healthCheck";
import { planAddresses } from "../lib/settings/addressPlan";
import { isSet, formatInvalidSetting, type LabConfig } from "../lib/settings/labConfig";
import { suffixOf } from "../lib/settings/nodeName";
import { refuse } from "../lib/settings/refuseIfAny";
import { offsetIn } from "../lib/settings/subnet";
import { readDuration } from "../lib/text/duration";
import { planOnEngine } from "../lib/plan/planTopology";
import {
  planContainer,
  planNodes,
  RELAY_NAME,
  type Backend,
  type Topology,
} from "../lib/plan/topology";
import type { AppService } from "./apps";

/** The recorded addresses of the nodes, by node name. */
export type NodeAddresses = ReadonlyMap<string, string>;

/**
 * Plans a site that runs the user's application. For a compose file, the plan also has relays, through which other
 * services call the nodes, and nodes for the services in `routes`.
 *
 * @param services the web service, and then the routed services
 * @param recorded the addresses of the nodes in Pulumi's state
 */
export function planHosting(
  config: LabConfig,
  [web, ...routedServices]: AppService[],
  recorded: NodeAddresses = new Map(),
): Topology {
  // The web service's nodes get the same names and addresses as in the lab.
  const site = planOnEngine(config, web.app);
  const routed = planRouted(config, routedServices, recorded);
  const hasRelay = site.app.compose?.needsRelay ?? false;
  const { relay: address } = planAddresses(config.subnet);
  const relay = { ...planContainer(config, RELAY_NAME, "relay"), address };
  const relayPort = hasRelay ? RELAY_PORT : 0;
  const others = routed.map(({ app, config: serviceConfig, relayPort, service }) => {
    return { suffix: `.${service}`, health: planHealthCheck(serviceConfig, app), relayPort };
  });
  const withOneNode = [site, ...routed]
    .filter(({ nodes }) => nodes.length === 1)
    .map(({ nodes }) => suffixOf(nodes[0].name));
  const proxy = {
    ...site.balancer.proxy,
    relayPort,
    others,
    ...(!isExampleApp(config, site.app) && { withOneNode }),
    ...planVisitorPaths(site, routed),
    ...planForwarding(config, site.app.compose?.replaced?.config.replacement?.headers),
  };
  const balancer = { ...site.balancer, proxy };
  const drainTimeout = chooseDrainTimeout(config, [site, ...routed]);
  return { ...site, balancer, ...(hasRelay && { relay }), relayPort, routed, drainTimeout };
}

/** Plans the nodes of the services in `routes`, such as api.1 and api.2, and their relays. */
function planRouted(config: LabConfig, services: AppService[], recorded: NodeAddresses): Backend[] {
  const nodesByService = services.map(({ config: { appService, nodeCount } }) =>
    planNodes(config, `${appService}.`, nodeCount),
  );
  const addresses = chooseAddresses(config, nodesByService.flat(), recorded);
  return services.map(({ config: serviceConfig, app }, i) => {
    const { needsRelay, model, service } = app.compose!;
    const nodes = nodesByService[i].map((node) => ({
      ...node,
      address: addresses.get(node.name)!,
    }));
    // The relay also publishes the service's ports from the compose file.
    const hasRelay = needsRelay || listPorts(model.services[service]).length > 0;
    return {
      service,
      config: serviceConfig,
      app,
      nodes,
      ...(hasRelay && {
        relay: { ...planContainer(config, `${RELAY_NAME}.${service}`, "relay"), address: "" },
      }),
      relayPort: hasRelay ? OTHER_RELAY_PORTS + offsetIn(config.subnet, nodes[0].address) : 0,
    };
  });
}

/**
 * Finds the gaps: paths of visitors on which the balancer's access rules do not hold. A site with a compose file always
 * gets the list, even if empty, so that `npx scaling-lab close` can recognize older deployments.
 */
function planVisitorPaths({ app, balancer, config }: Topology, routed: Backend[]) {
  if (!app.compose) return {};
  const served = [app.compose, ...routed.map((backend) => backend.app.compose!)];
  const isGuarded =
    config.sitePassword !== "" || classifyRules(balancer.proxy.ownLines) === "restricting";
  const paths = findVisitorPaths(app.compose.model, served, config, isGuarded);
  return { ...paths, gaps: [...(balancer.proxy.gaps ?? []), ...paths.gaps] };
}

/** An explicit `drainTimeout` wins. Otherwise, requests get at least the grace period of `docker compose stop`. */
function chooseDrainTimeout(config: LabConfig, backends: Pick<Backend, "app">[]): number {
  if (isSet(config, "drainTimeout")) return config.drainTimeout;
  const periods = backends.map(({ app }) => {
    const period = app.node?.service.stop_grace_period as string | undefined;
    return Math.ceil(readDuration(period ?? ""));
  });
  return Math.max(config.drainTimeout, ...periods);
}

/**
 * Chooses addresses for routed nodes, outside the range of the web nodes. A node keeps its address when other services
 * are added or removed.
 *
 * @throws pulumi.RunError if the subnet is too small
 */
function chooseAddresses(
  config: LabConfig,
  nodes: { name: string }[],
  recorded: NodeAddresses,
): NodeAddresses {
  const { nodeCount, subnet } = config;
  const candidates = planAddresses(subnet).listUnreserved(nodeCount);
  const taken = [...recorded.values()];
  const free = candidates.filter((address) => !taken.includes(address));
  const allowed = `a larger network, for ${nodeCount + nodes.length} nodes`;
  const chosen = nodes.map(({ name }) => {
    const current = recorded.get(name);
    const address = current && candidates.includes(current) ? current : free.shift();
    return [name, address ?? refuse(formatInvalidSetting(config, "subnet", allowed))] as const;
  });
  return new Map(chosen);
}
