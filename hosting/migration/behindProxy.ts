/** Finds the application among the services behind a proxy of the compose file. */
import type { ComposeModel } from "../compose/model";
import { listTargets, readProxy } from "../frontProxy/detect";
import { API_NAME, isAuxiliary, type WebServiceChoice } from "../compose/webService";

/** Only whole names count, because tools often end in `-ui` or `-web`. */
const APPLICATION_NAME = /^(app|web|webapp|frontend|front|client|www|site|website)$/;
const ADMIN_NAME = /(^|[-_.])admin$/;

/** Whether a service is meant for the site's administrator rather than for visitors. */
const isTool = ({ services }: ComposeModel, name: string) =>
  ADMIN_NAME.test(name) || isAuxiliary(name, services[name]);

/**
 * No list of tools is complete, so only positive evidence decides between several services, never their order.
 *
 * @param entry the service whose port visitors connect to; also the result if it forwards to no other service
 */
export function chooseBehindProxy(model: ComposeModel, entry: string): WebServiceChoice {
  const { services } = model;
  const targets = listTargets(model, entry);
  if (targets.length === 0) return { service: entry };

  const others = Object.keys(services).filter((name) => name !== entry && !isTool(model, name));
  // A site can consist of tools alone.
  const possible =
    others.length > 0 ? targets.filter((target) => others.includes(target.service)) : targets;
  // The proxy reaches the application by another protocol, such as FastCGI, or serves the pages itself.
  if (possible.length === 0) return { candidates: [entry, ...others] };

  const shortest = possible.filter(({ path }) => path.length === possible[0].path.length);
  const candidates = [...new Set(shortest.map(({ service }) => service))];
  const proxy = readProxy(model, entry);
  const rules: ((name: string) => boolean)[] = [
    () => true,
    (name) => proxy?.extras.length === 0 && name === proxy.service,
    (name) => APPLICATION_NAME.test(name),
    (name) => services[name].build !== undefined && !API_NAME.test(name),
  ];
  for (const rule of rules) {
    const matches = candidates.filter(rule);
    if (matches.length === 1) return { service: matches[0] };
  }
  return { candidates };
}

/** The proxy that forwards to a service. If there are several, one that publishes a port is preferred. */
export function findProxyOf(model: ComposeModel, service: string): string | undefined {
  const proxies = Object.keys(model.services).filter((name) =>
    listTargets(model, name).some((target) => target.service === service),
  );
  return proxies.find((name) => model.services[name].ports?.length) ?? proxies[0];
}
