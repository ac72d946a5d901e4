import { createHash } from "node:crypto";
import Handlebars from "handlebars";
import type { HealthCheck } from "../settings/version";
import { suffixOf } from "../settings/nodeName";
import { compareNames } from "../text/compareNames";
import type { ProxySettings } from "./proxySettings";

/** One server of the backend `nodes`, or of another service's backend such as `nodes.api`. */
export interface ProxyNode {
  /** Server name in HAProxy, `s1`; see {@link NODE_NAME}. */
  name: string;
  /** IPv4 address in the lab's network. In the Pulumi program for a Swarm, it is the host name. */
  address: string;
  /** TCP port of the web application, 1 to 65535. */
  port: number;
}

/** Valid names of manually added nodes (RFC 1123 labels). A name is also used as an HAProxy server and in /nodes. */
export const NODE_NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

/** Sorts the nodes in natural order: s2 before s10. The nodes of other services, such as api.1, come last. */
export function sortNodes<T extends { name: string }>(nodes: readonly T[]): T[] {
  return [...nodes].sort(
    ({ name: a }, { name: b }) =>
      compareNames(suffixOf(a), suffixOf(b)) ||
      compareNames(a, b) ||
      // `compareNames` considers s1 and s01 equal. Their order must not depend on the input.
      (a < b ? -1 : 1),
  );
}

/**
 * Renders haproxy.cfg. The Pulumi program calls this for the preview, and the configurator in `ha` for the file. Both
 * use the same template, so the preview shows the file.
 *
 * @param template text of haproxy.cfg.hbs
 * @param settings `settings` in the template
 * @param nodes `nodes` in the template: inside a backend that backend's nodes, elsewhere the main service's
 * @throws Error if the template does not compile or reads a value that does not exist
 */
export function renderHaproxyConfig(
  template: string,
  settings: ProxySettings,
  nodes: readonly ProxyNode[],
): string {
  const addressed = settings.byName
    ? nodes.map((node) => ({ ...node, address: node.name }))
    : nodes;
  const { health, nodeCapacity, others, relayPort, withOneNode } = settings;
  const backends = [{ suffix: "", health, relayPort }, ...others].map((backend) => ({
    ...backend,
    // The autoscaler adds no nodes to the other services.
    nodeCapacity: backend.suffix ? 0 : nodeCapacity,
    hasOneNode: withOneNode?.includes(backend.suffix) ?? false,
    isLabWithRareChecks: !withOneNode && (backend.health.intervalMs ?? 0) >= 1000,
    settings,
    changes: settings.routes.flatMap(
      (route) => (route.suffix === backend.suffix && route.change) || [],
    ),
    nodes: sortNodes(addressed.filter(({ name }) => suffixOf(name) === backend.suffix)),
  }));
  const hosts = settings.routes.flatMap(({ host }) => host ?? []).join(" ");
  return compile(template)({
    settings,
    backends,
    nodes: backends[0].nodes,
    hosts,
    isReplacing: !!settings.isReplacing,
    hasPassword: !!settings.hasPassword,
  });
}

/** The health check of a node. */
export const healthOf = (
  { health, others }: Pick<ProxySettings, "health" | "others">,
  node: string,
): HealthCheck => others.find(({ suffix }) => suffix === suffixOf(node))?.health ?? health;

let compiled: { template: string; render: Handlebars.TemplateDelegate } | undefined;

/** `noEscape`, because haproxy.cfg is not HTML. With `strict`, a misspelt value is an error. */
export const COMPILE_OPTIONS = { noEscape: true, strict: true };

/** Keeps the last compiled template, because the configurator renders it in each run. */
export function compile(
  template: string,
  build = (text: string) => Handlebars.compile(text, COMPILE_OPTIONS),
): Handlebars.TemplateDelegate {
  if (compiled?.template !== template) compiled = { template, render: build(template) };
  return compiled.render;
}

/** User name for the statistics, if they have a password. */
const STATS_USER = "admin";

/**
 * Renders users.cfg, which HAProxy reads in addition to haproxy.cfg. Therefore previews, diffs and logs of haproxy.cfg
 * do not contain the hashes.
 *
 * @param statistics bcrypt hash of the statistics password; undefined if there is none
 * @param site bcrypt hash of the site password; undefined if there is none
 */
export function renderUsers(statistics?: string, site?: string): string {
  const list = (name: string, user: string, hash?: string) =>
    `userlist ${name}\n${hash ? `  user ${user} password ${hash}\n` : ""}`;
  // A cookie with this value proves that the visitor has entered the password.
  const pass = site && createHash("sha256").update(site).digest("hex");
  const variable = pass ? `global\n  set-var proc.pass str(${pass})\n` : "";
  return list("statistics", STATS_USER, statistics) + list("visitors", "visitor", site) + variable;
}
