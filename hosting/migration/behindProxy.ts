/** Finds the application among the services to which a proxy of the compose file leads. */
import type { ComposeModel } from "../compose/model";
import { listTargets, readProxy } from "../frontProxy/detect";
import { API_NAME, isAuxiliary, type Choice } from "../compose/webService";

/** Only whole names count, because tools often end in `-ui` or `-web`. */
const APPLICATION_NAME = /^(app|web|webapp|frontend|front|client|www|site|website)$/;
const ADMIN_NAME = /(^|[-_.])admin$/;

/** Whether a service is for the owner of a site, and not for its visitors. */
const isTool = ({ services }: ComposeModel, name: string) =>
  ADMIN_NAME.test(name) || isAuxiliary(name, services[name]);

/**
 * No list has all tools, so only a sign of the application decides between several services, and never their order.
 *
 * @param entry the service at whose port visitors arrive. It is the result if it leads to no other
 */
export function chooseBehind(model: ComposeModel, entry: string): Choice {
  const { services } = model;
  const targets = listTargets(model, entry);
  if (targets.length === 0) return { service: entry };

  const others = Object.keys(services).filter((name) => name !== entry && !isTool(model, name));
  // A site can consist of tools alone.
  const possible =
    others.length > 0 ? targets.filter((target) => others.includes(target.service)) : targets;
  // The proxy reaches the application in another way, such as FastCGI, or it has the pages itself.
  if (possible.length === 0) return { candidates: [entry, ...others] };

  const shortest = possible.filter(({ path }) => path.length === possible[0].path.length);
  const candidates = [...new Set(shortest.map(({ service }) => service))];
  const proxy = readProxy(model, entry);
  const rules: ((name: string) => boolean)[] = [
    () => true,
    (name) => proxy?.more.length === 0 && name === proxy.service,
    (name) => APPLICATION_NAME.test(name),
    (name) => services[name].build !== undefined && !API_NAME.test(name),
  ];
  const [service] =
    rules.map((rule) => candidates.filter(rule)).find((it) => it.length === 1) ?? [];
  return service ? { service } : { candidates };
}

/** The proxy that leads to a service. If there are several, one with a port of the host comes first. */
export function findProxyOf(model: ComposeModel, service: string): string | undefined {
  const proxies = Object.keys(model.services).filter((name) =>
    listTargets(model, name).some((target) => target.service === service),
  );
  return proxies.find((name) => model.services[name].ports?.length) ?? proxies[0];
}
