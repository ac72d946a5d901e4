/** Maps the settings to the arguments of a site in a user's Pulumi program. */

/** The settings that have a dedicated argument. All others go into `settings`. */
const ARGUMENTS: Record<string, string> = {
  appPort: "port",
  appEnv: "environment",
  appSecrets: "secrets",
  domain: "domains",
  healthPath: "healthPath",
  httpPort: "httpPort",
  nodeCount: "replicas",
  subnet: "subnet",
  namePrefix: "name",
};

export const nameArgument = (key: string): string => ARGUMENTS[key] ?? `settings.${key}`;

const CONFIG_COMMAND =
  /(?:(?:run|set|set it with): )?npx pulumi config (set|rm) (?:--(?:path|secret|type \w+) )*(\w+)((?:\.[\w.]+)?)(?: (?!--stack |&& )([^\s;,)]+))?(?: --stack \S+)?(?: && npx pulumi up(?: --stack \S+)?)?/g;

/** Rewrites the `pulumi config` commands in a message as instructions to change the component's arguments. */
export const nameArguments = (message: string): string =>
  message.replace(
    CONFIG_COMMAND,
    (_, action: string, key: string, part: string, value?: string) => {
      const name = `the argument ${nameArgument(key)}${part}`;
      return action === "rm" ? `remove ${name}` : `set ${name}${value ? ` to ${value}` : ""}`;
    },
  );
