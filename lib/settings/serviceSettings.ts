/** Settings for one of the services that `routes` names, such as `healthPath.api` and `appEnv.api.LANGUAGE`. */
import { DEFAULTS, type Key, type LabConfig } from "./labConfig";
import { readObject } from "./settingKinds";
import { SETTINGS } from "./settings";

/** The keys that describe what a node runs. Without the name of a service, they concern the one that visitors open. */
export const OF_SERVICE = [
  ...(["appPort", "appEnv", "appSecrets", "nodeMemory", "updateOrder"] as const),
  ...(["healthPath", "healthHost", "healthProtocol"] as const),
] satisfies Key[];

/** Texts by key, for each service. */
export type Divided = Record<string, Map<string, string>>;

/**
 * Takes the settings of single services out of the configuration.
 *
 * @param passed texts by key; it keeps those of the service that visitors open
 */
export function divide(passed: Map<string, string>): Divided {
  const services = Object.keys(readObject(passed.get("routes")) ?? {});
  const divided: Divided = Object.fromEntries(services.map((name) => [name, new Map()]));
  const main = passed.get("appService") ?? "";
  for (const key of OF_SERVICE) {
    const value = readObject(passed.get(key));
    if (!value) continue;
    const own = value[main] ?? value[""];
    for (const name of services.filter((service) => value[service] !== undefined)) {
      divided[name].set(key, print(value[name]));
      delete value[name];
    }
    if (SETTINGS[key].type === "object") passed.set(key, JSON.stringify(value));
    else if (Object.keys(value).length === 0) passed.delete(key);
    // `healthPath.web` beside `healthPath.api`. The check of the value refuses all other names.
    else if (own !== undefined) passed.set(key, print(own));
  }
  return divided;
}

/** Says what helps if a text is refused because it names services, such as `{"web":"/health"}`. */
export const explainNames = (key: Key, text: unknown): string =>
  typeof text === "string" && text.startsWith("{")
    ? `; only the services in appService and routes can have their own: ` +
      `npx pulumi config set appService NAME, or npx pulumi config rm --path ${key}.NAME`
    : "";

const print = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));

/** The configuration as it is for the nodes of another service. */
export function configOf(config: LabConfig, service: string, nodeCount: number): LabConfig {
  const own = config.services?.[service] ?? {};
  const defaults = Object.fromEntries(OF_SERVICE.map((key) => [key, DEFAULTS[key]]));
  const common = [...(config.set ?? [])].filter((key) => !OF_SERVICE.some((it) => it === key));
  return {
    ...config,
    ...defaults,
    ...own,
    rollback: config.rollback?.services?.[service],
    appService: service,
    nodeCount,
    set: new Set([...common, ...Object.keys(own)]),
  };
}
