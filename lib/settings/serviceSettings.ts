/** Settings for one of the services that `routes` names, such as `healthPath.api` and `appEnv.api.LANGUAGE`. */
import { DEFAULTS, type Key, type LabConfig } from "./labConfig";
import { readObject } from "./settingKinds";
import { SETTINGS } from "./settings";
import { formatSet, formatUnset } from "./hints";

/** The keys that describe what a node runs. Without a service name, they apply to the web service. */
export const PER_SERVICE_KEYS = [
  "appPort",
  "appEnv",
  "appSecrets",
  "nodeMemory",
  "updateOrder",
  "healthPath",
  "healthHost",
  "healthProtocol",
  "healthInterval",
  "healthTimeout",
] satisfies Key[];

/** Raw values by service and key. */
export type ValuesByService = Record<string, Map<string, string>>;

/**
 * Moves the per-service settings out of the configuration.
 *
 * @param passed raw values by key; modified so that only the web service's values remain
 */
export function extractServiceValues(passed: Map<string, string>): ValuesByService {
  const services = Object.keys(readObject(passed.get("routes")) ?? {});
  const byService: ValuesByService = Object.fromEntries(services.map((name) => [name, new Map()]));
  const webService = passed.get("appService") ?? "";
  for (const key of PER_SERVICE_KEYS) {
    const value = readObject(passed.get(key));
    if (!value) continue;
    const webValue = value[webService] ?? value[""];
    for (const name of services.filter((service) => value[service] !== undefined)) {
      byService[name].set(key, stringify(value[name]));
      delete value[name];
    }
    if (SETTINGS[key].type === "object") passed.set(key, JSON.stringify(value));
    else if (Object.keys(value).length === 0) passed.delete(key);
    // `healthPath.web` next to `healthPath.api`. Validation rejects any other service name later.
    else if (webValue !== undefined) passed.set(key, stringify(webValue));
  }
  return byService;
}

/** The hint for a value that is invalid because it names unknown services, such as `{"web":"/health"}`. */
export const explainNames = (key: Key, text: unknown): string =>
  typeof text === "string" && text.startsWith("{")
    ? `; only the services in appService and routes can have their own: ` +
      `${formatSet("appService", "NAME")}, or ${formatUnset(`${key}.NAME`)}`
    : "";

const stringify = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));

/** The effective configuration for the nodes of a service in `routes`. */
export function configOf(config: LabConfig, service: string, nodeCount: number): LabConfig {
  const overrides = config.services?.[service] ?? {};
  const defaults = Object.fromEntries(PER_SERVICE_KEYS.map((key) => [key, DEFAULTS[key]]));
  const common = [...(config.set ?? [])].filter(
    (key) => !PER_SERVICE_KEYS.some((serviceKey) => serviceKey === key),
  );
  return {
    ...config,
    ...defaults,
    ...overrides,
    rollback: config.rollback?.services?.[service],
    appService: service,
    nodeCount,
    set: new Set([...common, ...Object.keys(overrides)]),
  };
}
