/** Reads the labels and variables with which a service asks Traefik or a similar proxy for requests. */
import type { ComposeModel, Service } from "../../compose/model";
import { isLabelled } from "../../compose/webService";
import { findPrefix, parseUpstream, type Upstream } from "./directives";

/** The labels of a service, each as `key=value`. */
export const formatLabels = ({ labels = {} }: Service) =>
  Object.entries(labels).map(([key, value]) => `${key}=${value}`);

/** One upstream for each port of each service that asks for requests, except the proxy itself. */
export function listLabelled({ services }: ComposeModel, proxy = ""): Upstream[] {
  return Object.entries(services).flatMap(([name, service]) => {
    if (name === proxy || !isLabelled(service)) return [];
    const { VIRTUAL_HOST: hosts, VIRTUAL_PORT: port } = service.environment ?? {};
    const text = formatLabels(service).join("\n");
    const capture = (pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[1]);

    const names = [...capture(/\bHost\([`"]([^`"]+)/g), ...(hosts?.split(",") ?? [])];
    const prefixes = capture(/^traefik\..*\.rule=(.*)$/gim).map((rule) =>
      findPrefix(/\bPath(?:Prefix)?\([`"]([^`"]*)/.exec(rule)?.[1] ?? ""),
    );
    const scope = { names, path: prefixes.length > 0 ? prefixes.sort()[0] : "" };
    const ports = port ? [port] : capture(/^traefik\..*\.server\.port=(.*)$/gim);
    if (ports.length === 0) return { ...parseUpstream(name, name, scope), port: "exposed" };
    return ports.map((number) => parseUpstream(name, `${name}:${number}`, scope));
  });
}
