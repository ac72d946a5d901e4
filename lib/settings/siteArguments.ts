/** Maps the settings to the arguments of a site in a user's Pulumi program. */

export type SiteType = "Lab" | "LoadBalancedSite";

const COMMON_ARGUMENTS = { httpPort: "httpPort", subnet: "subnet", namePrefix: "name" };

/** The settings that have a dedicated argument. All others go into `settings`. */
const ARGUMENTS: Record<SiteType, Record<string, string>> = {
  Lab: { ...COMMON_ARGUMENTS, nodeCount: "nodeCount" },
  LoadBalancedSite: {
    ...COMMON_ARGUMENTS,
    appPort: "port",
    appEnv: "environment",
    appSecrets: "secrets",
    domain: "domains",
    healthPath: "healthPath",
    nodeCount: "replicas",
  },
};

export const nameArgument = (key: string, type: SiteType = "LoadBalancedSite"): string =>
  ARGUMENTS[type][key] ?? `settings.${key}`;

/** The setting behind an argument of `LoadBalancedSite`, such as `nodeCount` for `replicas`. */
export const findSettingOf = (argument: string): string | undefined =>
  Object.entries(ARGUMENTS.LoadBalancedSite).find(([, name]) => name === argument)?.[0];

const CONFIG_COMMAND =
  /(?:(?:run|set|set it with): )?npx pulumi config (set|rm) (?:--(?:path|secret|type \w+) )*(\w+)((?:\.[\w.]+)?)(?: < FILE| (?!--stack |&& )([^\s;,)]+))?(?: --stack \S+)?(?: && npx pulumi up(?: --stack \S+)?)?/g;

/** Rewrites the `pulumi config` commands in a message as instructions to change the component's arguments. */
export const nameArguments = (message: string, type?: SiteType): string =>
  message.replace(
    CONFIG_COMMAND,
    (_, action: string, key: string, part: string, value?: string) => {
      const name = `the argument ${nameArgument(key, type)}${part}`;
      return action === "rm" ? `remove ${name}` : `set ${name}${value ? ` to ${value}` : ""}`;
    },
  );
