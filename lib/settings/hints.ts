/**
 * The commands with which messages tell the user to change a setting. For a component, `nameArguments` in
 * siteArguments.ts translates them when a message is shown, because the balancer writes such messages too.
 */

export interface HintOptions {
  isSecret?: boolean;
  stack?: string;
  /** Whether `pulumi up` follows. */
  deploys?: boolean;
}

/**
 * Such as `npx pulumi config set nodeCount 3`.
 *
 * @param path a key, or a part of its value, such as `routes.api`
 * @param value empty if Pulumi asks for it
 */
export const formatSet = (
  path: string,
  value: string | number | boolean,
  options: HintOptions = {},
): string => formatCommand("set", path, String(value), options);

/** Such as `npx pulumi config rm httpPort`. */
export const formatUnset = (path: string, options: HintOptions = {}): string =>
  formatCommand("rm", path, "", options);

function formatCommand(
  action: "set" | "rm",
  path: string,
  value: string,
  { deploys, isSecret, stack }: HintOptions,
): string {
  const stackOption = stack ? ["--stack", stack] : [];
  const words = ["npx pulumi config", action];
  if (isSecret) words.push("--secret");
  if (path.includes(".")) words.push("--path");
  words.push(path);
  if (value !== "") words.push(value);
  words.push(...stackOption);
  if (deploys) words.push("&& npx pulumi up", ...stackOption);
  return words.join(" ");
}
