/** Writes the parts of docs/reference.md that come from the code. */
import { readFileSync, writeFileSync } from "node:fs";
import type { Setting } from "../lib/settings/settingKinds";
import { SETTINGS } from "../lib/settings/settings";
import { COMMANDS, loadCommand } from "../tools/cli/commands";
import { ALL_KINDS, KINDS, listUnsupported, TARGETS, type Scope } from "../tools/cli/scope";
import { formatMarkdownTable } from "../tools/cli/table";

const settings: [key: string, Setting<unknown>][] = Object.entries(SETTINGS);

const FILE = "docs/reference.md";

/** Titles in the table of the keys, by the key below them. */
const TITLES: Record<string, string> = {
  app: "Application",
  nodeCount: "Nodes",
  publishAddress: "Place",
  domain: "HTTPS",
  updateOrder: "Updates",
  serverTimeout: "Requests",
  alertUrl: "Operation",
};

function describe({ about, allowed, isSecret }: Setting<unknown>): string {
  const range = allowed ? ` Allowed: ${allowed}.` : "";
  return `${about}${range}${isSecret ? " Set it with `--secret`." : ""}`;
}

/** Replaces the text between the marks of a generated part. */
function replacePart(text: string, source: string, part: string): string {
  const marks = [
    `<!-- \`npm run format\` writes this from ${source}. -->`,
    "<!-- End of this part. -->",
  ];
  const start = text.indexOf(marks[0]);
  const end = text.indexOf(marks[1], start);
  return [text.slice(0, start) + marks[0], part, text.slice(end)].join("\n\n");
}

/** Returns the text of the file with current tables, whose columns are not aligned. */
export function writeTables(text: string): string {
  const tableOf = (ofSwarm: boolean) =>
    toTable([
      ["Key", "Default", "Meaning"],
      ...settings
        .filter(([, setting]) => (setting.owner === "swarm") === ofSwarm)
        .flatMap(([key, setting]) => [
          ...(key in TITLES ? [[`**${TITLES[key]}**`, "", ""]] : []),
          [`\`${key}\``, showDefault(setting), describe(setting)],
        ]),
    ]);
  const keys = [tableOf(false), "Only for a Swarm:", tableOf(true)].join("\n\n");
  const withKeys = replacePart(text, "lib/settings/settings.ts", keys);
  const commands = [
    describeCommands(false),
    "Only in a clone:",
    describeCommands(true),
    formatLegend(),
  ];
  return replacePart(withKeys, "the files of the commands", commands.join("\n\n"));
}

/** @param ofClone whether to describe the commands that only a clone has, or those of the package */
function describeCommands(ofClone: boolean): string {
  const chosen = Object.entries(COMMANDS)
    .filter(([, file]) => /\/workshop\/\w+\.ts$/.test(file) === ofClone)
    .map(([name]) => [
      `\`${name}\``,
      loadCommand(name).about,
      ...formatScopeCells(loadCommand(name)),
    ]);
  return toTable([["Command", "Effect", "Supports", "May change"], ...chosen]);
}

function formatScopeCells(scope: Scope): string[] {
  const unsupported = listUnsupported(scope);
  const supported = ALL_KINDS.filter((kind) => !unsupported.includes(kind));
  const kinds = unsupported.length === 0 ? "all" : supported.join(", ");
  return [
    scope.supports === "independent" ? "needs no site" : kinds,
    scope.touches.join(", ") || "nothing",
  ];
}

/** Explains the words in the columns of {@link formatScopeCells}. */
function formatLegend(): string {
  const list = (words: Record<string, string>) =>
    Object.entries(words)
      .map(([word, meaning]) => `\`${word}\` (${meaning})`)
      .join(", ");
  return `Kinds of project: ${list(KINDS)}.\n\nWhat a command may change: ${list(TARGETS)}.`;
}

/** A long address would make the column too wide, so its description says what it is. */
function showDefault({ type, default: value }: Setting<unknown>): string {
  if (type === "object" || value === "" || String(value).startsWith("https://")) return "";
  return type === "integer" ? String(value) : `\`${String(value)}\``;
}

/** Prettier then aligns the columns. */
const toTable = ([head, ...rows]: string[][]) => formatMarkdownTable(head, rows);

if (require.main === module) writeFileSync(FILE, writeTables(readFileSync(FILE, "utf8")));
