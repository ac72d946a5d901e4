import { listPorts } from "./compose/relay";
import { findVisitorPaths } from "./frontProxy/visitorPaths";
import { classifyRules } from "../lib/haproxy/customRules";
import { OTHER_RELAY_PORTS, RELAY_PORT } from "../lib/haproxy/ports";
import { completeHealth } from "../lib/haproxy/proxySettings";
import { planAddresses } from "../lib/settings/addressPlan";
import { isSet, refusal, type LabConfig } from "../lib/settings/labConfig";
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
import { readApps, type Part } from "./apps";

/** Addresses of nodes by name, as the state has them. */
export type Addresses = ReadonlyMap<string, string>;

/**
 * Plans a site with an own application. A compose file also needs relays for its other services, and nodes for those to
 * which `routes` leads.
 *
 * @param present addresses of nodes that the state has
 */
export function planHosting(
  config: LabConfig,
  present: Addresses = new Map(),
  [{ app }, ...parts]: [main: Part, ...others: Part[]] = readApps(config),
): Topology {
  const site = planOnEngine(config, app);
  const { relay: address } = planAddresses(config.subnet);
  const hasRelay = site.app.compose?.hasCallers ?? false;
  const relay = { ...planContainer(config, RELAY_NAME, "relay"), address };
  const planned = parts.map(({ config: { appService, nodeCount } }) =>
    planNodes(config, `${appService}.`, nodeCount),
  );
  const addresses = chooseAddresses(config, planned.flat(), present);
  const routed = parts.map(({ config: own, app }, i): Backend => {
    const { hasCallers, model, service } = app.compose!;
    const nodes = planned[i].map((it) => ({ ...it, address: addresses.get(it.name)! }));
    // It also publishes the ports that the service has in the compose file.
    const isCalled = hasCallers || listPorts(model.services[service]).length > 0;
    return {
      service,
      config: own,
      app,
      nodes,
      ...(isCalled && {
        relay: { ...planContainer(config, `${RELAY_NAME}.${service}`, "relay"), address: "" },
      }),
      relayPort: isCalled ? OTHER_RELAY_PORTS + offsetIn(config.subnet, nodes[0].address) : 0,
    };
  });
  const relayPort = hasRelay ? RELAY_PORT : 0;
  const others = routed.map(({ app, relayPort, service }) => {
    return { suffix: `.${service}`, health: completeHealth(app.health), relayPort };
  });
  const proxy = {
    ...site.balancer.proxy,
    relayPort,
    others,
    ...planVisitorPaths(site, routed),
  };
  const balancer = { ...site.balancer, proxy };
  const drainTimeout = chooseDrainTimeout(config, [site, ...routed]);
  return { ...site, balancer, ...(hasRelay && { relay }), relayPort, routed, drainTimeout };
}

/** A compose file always has `gaps`, so `close` can tell its site from one that an earlier version has deployed. */
function planVisitorPaths({ app, balancer, config }: Topology, routed: Backend[]) {
  if (!app.compose) return {};
  const served = [app.compose, ...routed.map((it) => it.app.compose!)];
  const isGuarded =
    config.sitePassword !== "" || classifyRules(balancer.proxy.ownLines) === "restricting";
  const paths = findVisitorPaths(app.compose.model, served, config, isGuarded);
  return { ...paths, gaps: [...(balancer.proxy.gaps ?? []), ...paths.gaps] };
}

/** `drainTimeout` decides if the user has set it. Otherwise, requests have at least the time that `docker compose stop` gives them. */
function chooseDrainTimeout(config: LabConfig, backends: Pick<Backend, "app">[]): number {
  if (isSet(config, "drainTimeout")) return config.drainTimeout;
  const periods = backends.map(({ app }) => {
    const period = app.node?.service.stop_grace_period as string | undefined;
    return Math.ceil(readDuration(period ?? ""));
  });
  return Math.max(config.drainTimeout, ...periods);
}

/**
 * Chooses addresses that no web node has. A node keeps its own, whatever other services come and go.
 *
 * @throws pulumi.RunError if the subnet is too small
 */
function chooseAddresses(
  config: LabConfig,
  nodes: { name: string }[],
  present: Addresses,
): Addresses {
  const { nodeCount, subnet } = config;
  const possible = planAddresses(subnet).listSpare(nodeCount);
  const taken = [...present.values()];
  const free = possible.filter((address) => !taken.includes(address));
  const allowed = `a larger network, for ${nodeCount + nodes.length} nodes`;
  const chosen = nodes.map(({ name }) => {
    const own = present.get(name);
    const address = own && possible.includes(own) ? own : free.shift();
    return [name, address ?? refuse(refusal(config, "subnet", allowed))] as const;
  });
  return new Map(chosen);
}
