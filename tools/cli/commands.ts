import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "./command";

/** The commands for daily use. Each is a file in `tools/`. */
const TOOL_COMMANDS = [
  "init",
  "start",
  "setup",
  "status",
  "logs",
  "live",
  "run",
  "node",
  "autoscale",
  "restart",
  "rollback",
  "update",
  "close",
  "open",
  "repair",
  "clean",
  "passphrase",
  "review",
];
/** The commands in `workshop/`, for the course and for benchmarks. The installed package does not include them. */
const WORKSHOP_COMMANDS = ["machines", "exercise", "report", "blackfriday", "bench", "pictures"];

const listFiles = (folder: string, names: string[]) =>
  names.map((name) => [name, join(__dirname, "../..", folder, `${name}.ts`)] as const);

/** The file of each command by its name. */
export const COMMANDS: Record<string, string> = Object.fromEntries(
  [...listFiles("tools", TOOL_COMMANDS), ...listFiles("workshop", WORKSHOP_COMMANDS)].filter(
    ([, file]) => existsSync(file),
  ),
);

/** Loads only one command's file, to keep startup fast. */
export function loadCommand(name: string): Command {
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  return (require(COMMANDS[name]) as { default: Command }).default;
}
