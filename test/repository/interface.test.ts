import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";
import { contextOf } from "../../images/buildContexts";
import { SETTINGS } from "../../lib/settings/settings";
import { COMMANDS, loadCommand } from "../../tools/cli/commands";
import { formatCommandUsage } from "../../tools/cli/command";
import { compareInterface } from "../support/releases/interface";

/** Paths that something outside of this version names. */
const FILES = [
  // Users and students edit these.
  "Pulumi.yaml",
  "Pulumi.dev.yaml",
  "index.ts",
  "lib/haproxy/haproxy.cfg.hbs",
  "workshop/start/compose.yaml",
  // Pulumi.yaml, the files from `init`, and commands from the manual.
  "plugins/docker-auto/pulumi-resource-docker",
  "plugins/docker/pulumi-resource-docker",
  "plugins/lab/pulumi-resource-lab",
  "program.cjs",
  "tools/init/deploy",
  "tools/init/preview",
  "tools/server/deploy",
  "typescript.cjs",
  // A deployment script that upgrades the package continues with the scripts of the new version.
  "tools/server/preview",
  "tools/server/restricted",
  "tools/server/update",
  // The links in node_modules/.bin.
  "tools/pulumi/bin/pulumi",
  "tools/pulumi/bin/scaling-lab",
  // `review` of another version recognizes by this file that the plugins have a dry-run mode.
  "lib/engine/pretend.ts",
];

test("config keys keep their types and defaults, and files keep their paths", () => {
  const keys = Object.entries(SETTINGS).map(([key, { type, default: value }]) =>
    type === "object" ? `config ${key} object` : `config ${key} ${type} ${JSON.stringify(value)}`,
  );
  const files = FILES.filter((file) => existsSync(file)).map((file) => `file ${file}`);
  // States name the build contexts.
  const contexts = ["base", "ha", "webapp"].map(
    (image) => `file ${relative("", contextOf(image))}`,
  );
  compareInterface(["config", "file"], [...keys, ...files, ...contexts]);
});

test("commands keep their options, exit codes and npm scripts", () => {
  const { scripts } = JSON.parse(readFileSync("package.json", "utf8")) as {
    scripts: Record<string, string>;
  };
  const entries = Object.keys(COMMANDS).flatMap((name) => {
    const declared = loadCommand(name);
    const options = formatCommandUsage(name, declared).matchAll(
      /(?<=^ +|^ +-\w, )(--?[a-z-]+(?: [A-Z]+)?)/gm,
    );
    const codes = /Exit codes: (.*)/.exec(declared.details ?? "")?.[1].matchAll(/\b\d\b/g) ?? [];
    return [
      `command ${name}`,
      ...(scripts[name]?.endsWith(` ${name}`) ? [`command ${name} has an npm script`] : []),
      ...[...options].map(([, option]) => `command ${name} ${option}`),
      ...[...codes].map(([code]) => `command ${name} exits with ${code}`),
    ];
  });
  compareInterface(["command"], entries);
});

test("the installed package contains every command that its files mention", () => {
  const { files } = JSON.parse(readFileSync("package.json", "utf8")) as { files: string[] };
  const folders = files.filter((file) => !file.startsWith("!"));
  // These pages have commands for a clone: the course, the benchmarks, the simulated Swarm and the tests.
  const pages = ["comparison", "lab", "swarm", "teacher"].map((page) => `docs/${page}.md`);
  folders.push(...[...pages, "CONTRIBUTING.md", "test/promises.md"].map((path) => `:!${path}`));
  const options = ["-hoE", "npx scaling-lab [a-z]+|npm run [a-z]+", "--", ...folders];
  const named = execFileSync("git", ["grep", ...options], { encoding: "utf8" })
    .trim()
    .split("\n");
  // These scripts appear only in comments for contributors.
  const inComments = ["npm run format", "npm run typecheck"];
  const missing = named.filter((line) => !existsSync(`tools/${line.split(" ")[2]}.ts`));
  expect(missing.filter((line) => !inComments.includes(line))).toEqual([]);
});
