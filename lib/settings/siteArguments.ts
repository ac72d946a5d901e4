/** The settings as arguments of a site in a Pulumi program of the user. */

/** Those with an argument of their own. All others are in `settings`. */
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

const COMMAND =
  /(?:(?:run|set|set it with): )?npx pulumi config (set|rm) (?:--(?:path|secret|type \w+) )*(\w+)((?:\.[\w.]+)?)(?: ([^\s;,)]+))?(?: --stack \S+)?(?: && npx pulumi up(?: --stack \S+)?)?/g;

/** Puts the arguments of a component into a message, instead of the commands that change the settings of a stack. */
export const nameArguments = (message: string): string =>
  message.replace(COMMAND, (_, action: string, key: string, part: string, value?: string) => {
    const name = `the argument ${nameArgument(key)}${part}`;
    return action === "rm" ? `remove ${name}` : `set ${name}${value ? ` to ${value}` : ""}`;
  });
