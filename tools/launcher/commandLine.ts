/** What the launcher has to know about the arguments that it passes to Pulumi. */
import { parseArgs, type ParseArgsConfig } from "node:util";

/** The Pulumi options that matter here, and options whose values could be mistaken for positional arguments. */
const OPTIONS: ParseArgsConfig["options"] = {
  stack: { type: "string", short: "s" },
  cwd: { type: "string", short: "C" },
  client: { type: "string" },
  secret: { type: "boolean" },
  help: { type: "boolean", short: "h" },
  type: { type: "string" },
  color: { type: "string" },
  "config-file": { type: "string" },
};

export interface CommandLine {
  args: string[];
  /** Such as `config` and `set`. */
  command?: string;
  action?: string;
  /** The operands of `config set`. */
  setting?: { key: string; value?: string };
  stack: string;
  isSecret: boolean;
  /** Whether the command works on the project of this package. */
  isInProject: boolean;
  /** Whether it runs that project's program. The Automation API can bring another one. */
  runsProgram: boolean;
}

/** @param defaults what applies without `--stack` and `--cwd` */
export function parseCommandLine(
  args: string[],
  defaults: Pick<CommandLine, "isInProject" | "stack">,
): CommandLine {
  const parsed = parseArgs({ args, options: OPTIONS, strict: false, allowPositionals: true });
  const [command, action, key, value] = parsed.positionals;
  const { stack = defaults.stack, secret, cwd, help, client } = parsed.values;
  const isInProject = defaults.isInProject && !cwd && !help;
  return {
    args,
    command,
    action,
    setting: command === "config" && action === "set" && key ? { key, value } : undefined,
    stack: String(stack),
    isSecret: Boolean(secret),
    isInProject,
    runsProgram: isInProject && !client && ["up", "preview"].includes(command),
  };
}
