import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "./command";

/** The names of the commands in `tools/`, which are for every day. Each is a file there. */
const DAILY = [
  "init",
  "start",
  "setup",
  "status",
  "logs",
  "live",
  "run",
  "node",
  "autoscale",
  "rollback",
  "update",
  "close",
  "open",
  "repair",
  "clean",
  "passphrase",
  "review",
];
/** Those in `workshop/`, for the course and for measurements. An installed package does not have them. */
const OTHERS = ["machines", "exercise", "report", "blackfriday", "bench", "pictures"];

const listFiles = (folder: string, names: string[]) =>
  names.map((name) => [name, join(__dirname, "../..", folder, `${name}.ts`)] as const);

/** The file of each command by its name. */
export const COMMANDS: Record<string, string> = Object.fromEntries(
  [...listFiles("tools", DAILY), ...listFiles("workshop", OTHERS)].filter(([, file]) =>
    existsSync(file),
  ),
);

/** Loads only the file of one command, because a command should start at once. */
export function loadCommand(name: string): Command {
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  return (require(COMMANDS[name]) as { default: Command }).default;
}
