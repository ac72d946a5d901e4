/**
 * The declaration of a command: its description, scope, options and function. `--help`, the argument parser, the scope
 * check and the table in docs/reference.md are all derived from it.
 */
import { once } from "node:events";
import { createInterface } from "node:readline/promises";
import { parseArgs, type ParseArgsConfig } from "node:util";
import type { CommandContext } from "./context";
import { formatScope, type Scope } from "./scope";
import { formatTable } from "./table";
import { UsageError } from "./usageError";

/** An option without `value` is a boolean flag. */
export interface Option {
  about: string;
  /** Placeholder for the value in the usage, such as `NAME`. */
  value?: string;
  /** A letter that stands for the option, such as `f` for `-f`. */
  short?: string;
  /** Whether the option can be given more than once. */
  isRepeated?: boolean;
}

export type Options = Record<string, Option>;

type ValueOf<T extends Option> = T extends { value: string }
  ? T extends { isRepeated: true }
    ? string[] | undefined
    : string | undefined
  : boolean;
export type Values<T extends Options> = { [Name in keyof T]: ValueOf<T[Name]> };

export interface Command<T extends Options = Options> extends Scope {
  /** One sentence for the list of all commands. */
  about: string;
  /** Additional text for `--help`. */
  details?: string;
  /** What follows the command's name, such as `add NAME…`. Without it, only options are allowed. */
  operands?: string;
  /** Whether the operands are a command, which has options of its own. */
  endsWithCommand?: boolean;
  options: T;
  /** Exit code after an error; 1 by default. */
  failed?: number;
  /** @returns the exit code; 0 by default */
  run(values: Values<T>, operands: string[], context: CommandContext): Promise<number | void>;
}

export const worksOnOneStack = ({ options }: Pick<Command, "options">): boolean =>
  "stack" in options && !options.stack.isRepeated;

/** Infers the types of the options for `run`. Every command that works on one stack also gets `--site`. */
export const command = <const T extends Options>(declaration: Command<T>): Command => ({
  ...declaration,
  options: { ...declaration.options, ...(worksOnOneStack(declaration) && { site: SITE }) },
});

/** The `--stack` option of all commands that work on one site. */
export const STACK = {
  value: "NAME",
  about: "the site's stack; by default the selected one",
} as const;

const SITE: Option = {
  value: "NAME",
  about: "which site, if your Pulumi program has several",
};

/** What users type before the name of a command. */
export const PROGRAM = "npx scaling-lab";

/** The text of `--help`. */
export function formatCommandUsage(name: string, declaration: Command): string {
  const { about, details = "", operands = "", options } = declaration;
  const rows = Object.entries(options).map(([option, { value = "", about, isRepeated, short }]) => [
    `  ${short ? `-${short}, ` : ""}--${option} ${value}`,
    isRepeated ? `${about}; can be repeated` : about,
  ]);
  const usage = `usage: ${PROGRAM} ${name} ${rows.length > 0 ? "[OPTIONS] " : ""}${operands}`;
  const [, ...lines] = formatTable(["", ""], rows);
  return [usage.trimEnd(), `${about} ${details}`.trim(), lines.join("\n"), formatScope(declaration)]
    .filter(Boolean)
    .join("\n\n");
}

/**
 * Parses the arguments of a command.
 *
 * @throws UsageError for an unknown argument
 */
export function readArguments(
  declaration: Command,
  args: string[],
): { values: Values<Options>; operands: string[] } {
  const options: ParseArgsConfig["options"] = {};
  for (const [name, { value, isRepeated = false, short }] of Object.entries(declaration.options)) {
    options[name] =
      value === undefined
        ? { type: "boolean", default: false }
        : { type: "string", multiple: isRepeated };
    if (short) options[name].short = short;
  }
  try {
    const allowPositionals = declaration.operands !== undefined;
    const parse = (args: string[]) => parseArgs({ args, options, allowPositionals });
    if (!declaration.endsWithCommand) {
      const { values, positionals } = parse(args);
      return { values: values as Values<Options>, operands: positionals };
    }
    const { tokens } = parseArgs({ args, options, strict: false, tokens: true });
    const first = tokens.find(({ kind }) => kind === "positional" || kind === "option-terminator");
    const end = first?.index ?? args.length;
    const operands = args.slice(first?.kind === "positional" ? end : end + 1);
    return { values: parse(args.slice(0, end)).values as Values<Options>, operands };
  } catch (error) {
    // Removes Node's hint about positional arguments that begin with a dash.
    const reason = (error as Error).message.split(". To specify")[0];
    throw new UsageError(reason, { cause: error });
  }
}

/** Exit codes for a failure and for invalid arguments. */
const FAILED = 1;
const MISUSED = 2;

/** Prompts the user in the terminal. Returns undefined without a terminal. */
export async function promptUser(question: string): Promise<string | undefined> {
  if (!process.stdin.isTTY) return undefined;
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  try {
    return (await terminal.question(question)).trim();
  } finally {
    terminal.close();
  }
}

/** Asks a yes/no question. Without a terminal, the answer is no, whatever the default. */
export async function confirm(question: string, { defaultsToYes = false } = {}): Promise<boolean> {
  const answer = await promptUser(`${question} ${defaultsToYes ? "[Y/n]" : "[y/N]"} `);
  return answer === "" ? defaultsToYes : /^y(es)?$/i.test(answer ?? "");
}

/** Runs a command and uses its result as the exit code. If the command throws, the error message is printed last. */
export function runCommand(work: () => Promise<number | void>, failed = FAILED): void {
  // Without this check, Node.js exits with 0 if the work awaits a promise that can never settle.
  const abandoned = once(process, "beforeExit").then(() => {
    throw new Error("The command exited before it had finished.");
  });
  Promise.race([Promise.resolve().then(work), abandoned])
    .then((code) => {
      process.exitCode = code ?? 0;
    })
    .catch((error: Error) => {
      console.error(`\n${error.message}`);
      process.exit(error instanceof UsageError ? MISUSED : failed);
    });
}
