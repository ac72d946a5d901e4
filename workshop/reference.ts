/** Writes the parts of docs/reference.md that come from the code. */
import { readFileSync, writeFileSync } from "node:fs";
import type { Setting } from "../lib/settings/settingKinds";
import { SETTINGS } from "../lib/settings/settings";
import { COMMANDS, loadCommand } from "../tools/cli/commands";
import { formatMarkdownTable } from "../tools/cli/table";

const settings: [key: string, Setting<unknown>][] = Object.entries(SETTINGS);

const FILE = "docs/reference.md";

/** Subheadings in the table of config keys, by the first key of their group. */
const TITLES: Record<string, string> = {
  app: "Application",
  nodeCount: "Nodes",
  publishAddress: "Network",
  domain: "HTTPS",
  updateOrder: "Updates",
  serverTimeout: "Requests",
  alertUrl: "Operation",
};

function formatMeaning({ about, allowed, isSecret }: Setting<unknown>): string {
  const range = allowed ? ` Allowed: ${allowed}.` : "";
  return `${about}${range}${isSecret ? " Set it with `--secret`." : ""}`;
}

/** Replaces the text between the markers of a generated section. */
function replacePart(text: string, source: string, part: string): string {
  const markers = [
    `<!-- \`npm run format\` writes this from ${source}. -->`,
    "<!-- End of this part. -->",
  ];
  const start = text.indexOf(markers[0]);
  const end = text.indexOf(markers[1], start);
  return [text.slice(0, start) + markers[0], part, text.slice(end)].join("\n\n");
}

/** Returns the document with regenerated tables. Prettier aligns their columns afterwards. */
export function regenerateTables(text: string): string {
  const formatKeyTable = (isSwarmOnly: boolean) =>
    toTable([
      ["Key", "Default", "Meaning"],
      ...settings
        .filter(([, setting]) => (setting.owner === "swarm") === isSwarmOnly)
        .flatMap(([key, setting]) => [
          ...(key in TITLES ? [[`**${TITLES[key]}**`, "", ""]] : []),
          [
            `\`${key}\`${setting.owner === "hosting" ? " †" : ""}`,
            formatDefault(setting),
            formatMeaning(setting),
          ],
        ]),
    ]);
  const keys = [formatKeyTable(false), "Only for a Swarm:", formatKeyTable(true)].join("\n\n");
  const withKeys = replacePart(text, "lib/settings/settings.ts", keys);
  const commands = [formatCommandTable(false), "Only in a clone:", formatCommandTable(true)];
  return replacePart(withKeys, "the files of the commands", commands.join("\n\n"));
}

/** @param isCloneOnly whether to list the commands that only a clone has, instead of the package's commands */
function formatCommandTable(isCloneOnly: boolean): string {
  const rows = Object.entries(COMMANDS)
    .filter(([, file]) => /\/workshop\/\w+\.ts$/.test(file) === isCloneOnly)
    .map(([name]) => [`\`${name}\``, loadCommand(name).about]);
  return toTable([["Command", "Effect"], ...rows]);
}

/** A URL would make the column too wide, so the setting's description explains such a default instead. */
function formatDefault({ type, default: value }: Setting<unknown>): string {
  if (type === "object" || value === "" || String(value).startsWith("https://")) return "";
  return type === "integer" ? String(value) : `\`${String(value)}\``;
}

const toTable = ([head, ...rows]: string[][]) => formatMarkdownTable(head, rows);

if (require.main === module) writeFileSync(FILE, regenerateTables(readFileSync(FILE, "utf8")));
