/** The kinds of config keys: how a value is parsed, and which values are allowed. */

/** One config key. `lib/settings/settings.ts` has all of them. */
export interface Setting<T> {
  type: "string" | "integer" | "boolean" | "object";
  default: T;
  /** Description in Markdown, for the reference. */
  about: string;
  /** The allowed values in Markdown, for the reference. */
  allowed?: string;
  /** Whether the value is hidden in messages and must be encrypted in the stack file. */
  isSecret?: boolean;
  /** Whether the value usually comes from a file. */
  isFile?: boolean;
  /**
   * The feature that the setting belongs to, if not to the lab: hosting your application, or a Swarm. A Swarm setting
   * is validated only on a Swarm.
   */
  owner?: "hosting" | "swarm";
  /** Parses the value. Returns the raw text if it has the wrong type, so that a message can show it. */
  read: (text: string) => unknown;
  /** Validates the value. Returns what is expected if the value is invalid. */
  check: (value: unknown) => string | undefined;
}

/** The options that all kinds accept. */
type CommonOptions = Pick<Setting<unknown>, "about" | "isSecret" | "isFile" | "owner">;

interface Range {
  from: number;
  to: number;
  /** What the number counts, for messages. */
  unit: string;
}

/** An integer. Without a range, `lib/settings/readConfig.ts` validates it together with other keys. */
export const integerSetting = ({
  range,
  ...options
}: CommonOptions & { default: number; range?: Range }): Setting<number> => ({
  ...options,
  type: "integer",
  allowed: range && `${range.from} to ${range.to}`,
  read: (text) => (text.trim() === "" || isNaN(Number(text)) ? text : Number(text)),
  check: (value) => (range && !isInRange(value, range) ? formatAllowedRange(range) : undefined),
});

export const isInRange = (value: unknown, { from, to }: Omit<Range, "unit">) =>
  Number.isInteger(value) && (value as number) >= from && (value as number) <= to;
export const formatAllowedRange = ({ from, to, unit }: Range) => `${unit} from ${from} to ${to}`;

/** A port of the host or of a container. */
export const portSetting = (options: CommonOptions & { default: number }) =>
  integerSetting({ ...options, range: { from: 1, to: 65535, unit: "a port" } });

export const booleanSetting = (
  options: CommonOptions & { default: boolean },
): Setting<boolean> => ({
  ...options,
  type: "boolean",
  read: (text) => (["true", "false"].includes(text) ? text === "true" : text),
  check: (value) => (typeof value === "boolean" ? undefined : "true or false"),
});

/**
 * @param options.read normalizes the value
 * @param options.validate returns what is expected if the value is invalid
 */
export const stringSetting = (
  options: CommonOptions & {
    default?: string;
    read?: (value: string) => string;
    validate?: (value: string) => string | undefined | false;
  },
): Setting<string> => ({
  read: (value) => value,
  ...options,
  type: "string",
  default: options.default ?? "",
  check: (value) => options.validate?.(value as string) || undefined,
});

/** What is expected of a {@link passwordSetting}. */
export const PASSWORD = "8 to 72 printable ASCII characters";

export const passwordSetting = (options: CommonOptions) =>
  stringSetting({
    ...options,
    isSecret: true,
    // bcrypt reads at most 72 bytes. HTTP headers have no reliable encoding for non-ASCII characters.
    validate: (value) => !/^([ -~]{8,72})?$/.test(value) && PASSWORD,
  });

/** One of a fixed set of strings. */
export const enumSetting = <const Choice extends string>(
  options: CommonOptions & { default: NoInfer<Choice>; choices: readonly Choice[] },
): Setting<Choice> => ({
  ...options,
  type: "string",
  allowed: options.choices.map((choice) => `\`${choice}\``).join(", "),
  read: (value) => value,
  check: (value) =>
    options.choices.includes(value as Choice) ? undefined : `one of ${options.choices.join(", ")}`,
});

/**
 * A map from names to strings.
 *
 * @param options.validate returns what is expected if one of the strings is invalid
 */
export const stringMapSetting = (
  options: CommonOptions & {
    names: RegExp;
    expectedNames: string;
    validate?: (text: string) => string | undefined | false;
  },
): Setting<Record<string, string>> => ({
  ...options,
  type: "object",
  default: {},
  read(text) {
    const value = readJson(text);
    if (!isObject(value)) return value;
    // Pulumi reads a value such as 5 or true as a number or a boolean, and an empty one as null.
    const toText = (part: unknown) => (typeof part === "string" ? part : JSON.stringify(part));
    const entries = Object.entries(value).map(([name, part]) => [name, toText(part ?? "")]);
    return Object.fromEntries(entries) as Record<string, string>;
  },
  check(value) {
    if (!isObject(value)) return "names with values";
    if (!Object.keys(value).every((name) => options.names.test(name))) return options.expectedNames;
    return Object.values(value).flatMap((text: string) => options.validate?.(text) || [])[0];
  },
});

/** An object that a command writes, not the user. */
export const objectSetting = <T extends object>(
  options: CommonOptions,
): Setting<T | undefined> => ({
  ...options,
  type: "object",
  default: undefined,
  read: readJson,
  check: (value) =>
    value === undefined || isObject(value) ? undefined : "what the command records",
});

/** The names in a string map whose values Pulumi has stored as numbers. */
export function listNumbers(text: string): string[] {
  const parts = Object.entries(readObject(text) ?? {});
  return parts.flatMap(([name, part]) => (typeof part === "number" ? [name] : []));
}

/** @returns undefined if the text is not a JSON object */
export function readObject(text = ""): Record<string, unknown> | undefined {
  const value = readJson(text);
  return isObject(value) ? (value as Record<string, unknown>) : undefined;
}

const isObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function readJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch (error) {
    if ((error as Error).name !== "SyntaxError") throw error;
    return text;
  }
}
