/** Tells the user how to change a setting: with a command for a stack, and with an argument for a component. */
import { nameArgument } from "./siteArguments";

/** Where a site's settings come from. One program can declare several sites, so each message names its source. */
export type SettingsSource = "stack" | "component";

/** Details of the command. The hint for a component has none of them. */
export interface HintOptions {
  /** The words that introduce the command, such as `run`. */
  lead?: string;
  isSecret?: boolean;
  /** Keeps Pulumi from storing the value as a number. */
  isString?: boolean;
  stack?: string;
  /** Whether `pulumi up` follows. */
  deploys?: boolean;
}

/**
 * Such as `npx pulumi config set nodeCount 3`, or `set the argument replicas to 3`.
 *
 * @param path a key, or a part of its value, such as `routes.api`
 * @param value empty if Pulumi asks for it
 */
export function formatSet(
  source: SettingsSource,
  path: string,
  value: string | number | boolean,
  options: HintOptions = {},
): string {
  if (source === "stack") return formatCommand("set", path, String(value), options);
  const hint = `set the argument ${nameArgument(path)}`;
  return value === "" ? hint : `${hint} to ${value}`;
}

/** Such as `npx pulumi config rm httpPort`, or `remove the argument httpPort`. */
export function formatUnset(
  source: SettingsSource,
  path: string,
  options: HintOptions = {},
): string {
  if (source === "stack") return formatCommand("rm", path, "", options);
  return `remove the argument ${nameArgument(path)}`;
}

function formatCommand(
  action: "set" | "rm",
  path: string,
  value: string,
  options: HintOptions,
): string {
  const { deploys, isSecret, isString, lead, stack } = options;
  const stackOption = stack ? ["--stack", stack] : [];
  const words = ["npx pulumi config", action];
  if (isSecret) words.push("--secret");
  if (path.includes(".")) words.push("--path");
  words.push(path);
  if (isString) words.push("--type string");
  if (value !== "") words.push(value);
  words.push(...stackOption);
  if (deploys) words.push("&& npx pulumi up", ...stackOption);
  const command = words.join(" ");
  return lead ? `${lead}: ${command}` : command;
}
