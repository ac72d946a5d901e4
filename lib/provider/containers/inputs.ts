/** Checks, compares and translates the inputs of the Docker resources. Each type has a table of its properties. */
import { randomBytes } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { toLabelMap } from "../../engine/labels";
import { classifyChange } from "../diff";
import { isUnknown, unsupported, type Changes, type ResourceType } from "../resourceType";

type Values = Record<string, unknown>;

interface Rule {
  /** The property's path in Docker's API, such as `HostConfig.Dns`. */
  to?: string;
  /** The nested properties of the value, or of each element of a list. If absent, any property is allowed. */
  of?: PropertyTable;
  /** Translates the value, if `of` is not enough. */
  as?: (value: never) => unknown;
}

/** The supported properties, each with its path in Docker's API or with a rule. */
export type PropertyTable = Record<string, string | Rule>;

/**
 * Builds a table from a list of names, such as `dns command:Cmd`. Docker's name follows the colon, unless it is just
 * the capitalised name.
 *
 * @param prefix common start of the paths in Docker's API, such as `HostConfig.`
 */
export function buildPropertyTable(names: string, prefix = ""): PropertyTable {
  const table: PropertyTable = {};
  for (const entry of names.split(/\s+/)) {
    const [name, apiName = name[0].toUpperCase() + name.slice(1)] = entry.split(":");
    table[name] = prefix + apiName;
  }
  return table;
}

export const LABELS: Rule = { to: "Labels", of: buildPropertyTable("label value"), as: toLabelMap };

/**
 * Translates inputs into the format of Docker's API.
 *
 * @param refused collects the path of each property that is not in the table
 */
export function toApi(
  inputs: object,
  table: PropertyTable,
  refused: string[] = [],
  path = "",
): Values {
  const result: Values = {};
  for (const [name, value] of Object.entries(inputs)) {
    const rule = table[name] ?? {};
    const { to, of, as }: Rule = typeof rule === "string" ? { to: rule } : rule;
    const translate = (part: unknown, partPath: string): unknown => {
      if (Array.isArray(part)) return part.map((item, i) => translate(item, `${partPath}[${i}]`));
      return of && !isUnknown(part) ? toApi(part as object, of, refused, `${partPath}.`) : part;
    };
    if (!(name in table)) refused.push(path + name);
    const translated = translate(value, path + name);
    if (to === undefined) continue;
    setPath(result, to, as && !isUnknown(value) ? as(value as never) : translated);
  }
  return result;
}

/** Sets a nested property, such as `HostConfig.Dns`, and creates the objects that lead to it. */
function setPath(root: Values, path: string, value: unknown): void {
  const keys = path.split(".");
  const lastKey = keys.pop()!;
  let target = root;
  for (const key of keys) {
    target[key] ??= {};
    target = target[key] as Values;
  }
  target[lastKey] = value;
}

/** Default values, by the name of the object or list of objects that they apply to. The top level has the key "". */
export type Defaults = Record<string, object>;

/** Also drops the official provider's bookkeeping, such as `__defaults`, which `ignoreChanges` passes back as input. */
export function applyDefaults(inputs: object, defaults: Defaults): Values {
  const replacer = (name: string, value: unknown) => {
    if (name.startsWith("__") || value === null) return undefined;
    if (!(name in defaults)) return value;
    const fill = (item: unknown) =>
      typeof item === "object" ? { ...defaults[name], ...item } : item;
    return Array.isArray(value) ? value.map(fill) : fill(value);
  };
  return JSON.parse(JSON.stringify(inputs, replacer)) as Values;
}

/** Decides what the change of a property requires. */
type ChooseAction = (
  property: string,
  oldValue: unknown,
  newValue: unknown,
) => "update" | "replace" | "nothing";

/** Builds `check` and `diff` of a resource type from its table. By default, every change replaces the resource. */
export function compareInputs<Inputs extends object>(
  table: PropertyTable,
  chooseAction: ChooseAction = () => "replace",
  defaults: Defaults = {},
) {
  return {
    check(news: Inputs, olds?: Inputs, resource?: string) {
      const inputs = applyDefaults(news, defaults);
      const refused: string[] = [];
      toApi(inputs, table, refused);
      if (refused.length > 0) throw unsupported(`the properties ${refused.join(", ")}`);
      // Like the official provider, append seven random hex digits to the resource's name.
      const random = { name: `${resource}-${randomBytes(4).toString("hex").slice(1)}` };
      const { name } = (olds ?? random) as { name?: string };
      return ("name" in table ? { name, ...inputs } : inputs) as Inputs;
    },

    diff(oldInputs: Inputs, newInputs: Inputs) {
      // The state can predate a default.
      const olds = applyDefaults(oldInputs, defaults);
      const news = newInputs as Values;
      const changes: Changes = {};
      for (const name of Object.keys(table)) {
        if (isDeepStrictEqual(olds[name], news[name])) continue;
        const kind = classifyChange(olds[name], news[name]);
        const action = chooseAction(name, olds[name], news[name]);
        if (action !== "nothing") changes[name] = action === "replace" ? `${kind}-replace` : kind;
      }
      return changes;
    },
  } satisfies ResourceType<Inputs>;
}
