/**
 * The causes of an update. Each successful update records its settings and files in Pulumi's state, so that the next
 * preview can name what has changed.
 */
import { KEYS, type LabConfig } from "../lib/settings/labConfig";
import { SETTINGS } from "../lib/settings/settings";
import { findSettingOf, nameArgument, type SiteType } from "../lib/settings/siteArguments";
import { digestValue, listDifferentKeys } from "../lib/state/digests";

export interface SettingSources {
  /** The values that a preview may show, by name. */
  shown: Record<string, string>;
  /** Digests of all other values, by name. */
  hidden: Record<string, string>;
  /** The digests that an older state has for the same values, where they differ from `hidden`. */
  older?: Record<string, string>;
}

/** How a summary shows an empty value. */
export const EMPTY_VALUE = '""';

/** A longer value would not fit into a summary. */
const MAX_SHOWN_LENGTH = 60;

/** The settings of a site, with the names under which the user sets them. */
export function readSettingSources(config: LabConfig): SettingSources {
  const sources: SettingSources = { shown: {}, hidden: {} };
  const addHidden = (name: string, value: unknown) => {
    if (value !== undefined && value !== "") sources.hidden[name] = digestValue(value);
  };
  for (const key of KEYS) {
    const name = config.site ? nameArgument(key) : key;
    const value = config[key];
    const isSecret = SETTINGS[key].isSecret || config.encrypted?.has(key);
    if (key === "rollback") {
      addHidden(name, value);
    } else if (typeof value === "object") {
      for (const [part, text] of Object.entries(value)) addHidden(`${name}.${part}`, text);
    } else if (isSecret || String(value).length > MAX_SHOWN_LENGTH) {
      addHidden(name, value);
    } else {
      sources.shown[name] = value === "" ? EMPTY_VALUE : String(value);
    }
  }
  for (const [service, values] of Object.entries(config.services ?? {})) {
    for (const [key, value] of Object.entries(values)) addHidden(`${key}.${service}`, value);
  }
  return sources;
}

export const mergeSources = (a: SettingSources, b?: SettingSources): SettingSources => ({
  shown: { ...a.shown, ...b?.shown },
  hidden: { ...a.hidden, ...b?.hidden },
  older: b?.older,
});

/** Such as `nodeCount 2 → 3` and `appEnv.LANGUAGE`. */
export function listChangedSources(
  last: SettingSources,
  next: SettingSources,
  siteType?: SiteType,
): string[] {
  // The states of both components have the names of `LoadBalancedSite`.
  const toShown = (name: string) => {
    const key = siteType && findSettingOf(name);
    return key ? nameArgument(key, siteType) : name;
  };
  const changes: string[] = [];
  for (const [name, value] of Object.entries(next.shown)) {
    // A setting that the last version did not have has not changed.
    const before = last.shown[name] ?? value;
    if (before !== value) changes.push(`${toShown(name)} ${before} → ${value}`);
  }
  const isOlderDigest = (name: string) =>
    name in last.hidden && last.hidden[name] === next.older?.[name];
  const hidden = listDifferentKeys(last.hidden, next.hidden).filter((name) => !isOlderDigest(name));
  return [...changes, ...hidden.map(toShown)];
}
