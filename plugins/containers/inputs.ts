/** Checks, compares and translates the inputs of the Docker resources. Each type has a table of its properties. */
import { randomBytes } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { toLabelMap } from "../../lib/engine/labels";
import { isUnknown, unsupported, type Changes, type ResourceType } from "../resourceType";

type Values = Record<string, unknown>;

interface Rule {
  /** The property's path in Docker's API, such as `HostConfig.Dns`. */
  to?: string;
  /** The properties of the value, or of each element of a list. Without this, all are allowed. */
  of?: Table;
  /** Translates the value, if `of` is not enough. */
  as?: (value: never) => unknown;
}

/** The supported properties: their paths in Docker's API, or more about them. */
export type Table = Record<string, string | Rule>;

/**
 * Makes a table from names, such as `dns command:Cmd`. Docker's name follows the colon, if more than the first letter differs.
 *
 * @param place of all of them in Docker's API, such as `HostConfig.`
 */
export function named(names: string, place = ""): Table {
  const words = names.split(/\s+/).map((word) => word.split(":"));
  return Object.fromEntries(
    words.map(([name, other = name[0].toUpperCase() + name.slice(1)]) => [name, place + other]),
  );
}

export const LABELS: Rule = { to: "Labels", of: named("label value"), as: toLabelMap };

/**
 * Describes inputs as Docker's API does.
 *
 * @param refused gets the path of each property that is not in the table
 */
export function toApi(inputs: object, table: Table, refused: string[] = [], path = ""): Values {
  const result: Values = {};
  for (const [name, value] of Object.entries(inputs)) {
    const rule = table[name] ?? {};
    const { to, of, as }: Rule = typeof rule === "string" ? { to: rule } : rule;
    const translate = (part: unknown, place: string): unknown => {
      if (Array.isArray(part)) return part.map((it, i) => translate(it, `${place}[${i}]`));
      return of && !isUnknown(part) ? toApi(part as object, of, refused, `${place}.`) : part;
    };
    if (!(name in table)) refused.push(path + name);
    const translated = translate(value, path + name);
    if (to === undefined) continue;
    const [last, ...places] = to.split(".").reverse();
    const target = places.reduceRight((it, key) => (it[key] ??= {}) as Values, result);
    target[last] = as && !isUnknown(value) ? as(value as never) : translated;
  }
  return result;
}

/** Defaults by the name of the property that has them, or that has a list of what has them. The inputs themselves have no name. */
export type Defaults = Record<string, object>;

/** Adds defaults. Leaves out notes of the official plugin, such as `__defaults`: `ignoreChanges` declares them again. */
const complete = (inputs: object, defaults: Defaults) =>
  JSON.parse(
    JSON.stringify(inputs, (name, value: unknown) => {
      if (name.startsWith("__") || value === null) return undefined;
      const add = (it: unknown) => (typeof it === "object" ? { ...defaults[name], ...it } : it);
      if (!(name in defaults)) return value;
      return Array.isArray(value) ? value.map(add) : add(value);
    }),
  ) as Values;

/** @param needOf what a change of a property needs */
export function compareInputs<Inputs extends object>(
  table: Table,
  needOf: (property: string, old: unknown, now: unknown) => "update" | "replace" | "nothing" = () =>
    "replace",
  defaults: Defaults = {},
) {
  return {
    check(news: Inputs, olds?: Inputs, resource?: string) {
      const inputs = complete(news, defaults);
      const refused: string[] = [];
      toApi(inputs, table, refused);
      if (refused.length > 0) throw unsupported(`the properties ${refused.join(", ")}`);
      // As the official plugin, which adds seven random digits to the resource's name.
      const random = { name: `${resource}-${randomBytes(4).toString("hex").slice(1)}` };
      const { name } = (olds ?? random) as { name?: string };
      return ("name" in table ? { name, ...inputs } : inputs) as Inputs;
    },

    diff(oldInputs: Inputs, newInputs: Inputs) {
      // A state can be older than a default.
      const olds = complete(oldInputs, defaults);
      const news = newInputs as Values;
      const changes: Changes = {};
      for (const name of Object.keys(table)) {
        const old = olds[name];
        const now = news[name];
        if (isDeepStrictEqual(old, now)) continue;
        const kind = old === undefined ? "add" : now === undefined ? "delete" : "update";
        const need = needOf(name, old, now);
        if (need !== "nothing") changes[name] = need === "replace" ? `${kind}-replace` : kind;
      }
      return changes;
    },
  } satisfies ResourceType<Inputs>;
}
