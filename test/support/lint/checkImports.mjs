// Refuses circular imports, also of types, and imports against the order of the folders; `npm run lint` calls it.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import ts from "typescript";

/** Each folder may import from itself and from the folders before it. */
const ORDER = [
  "lib/text/",
  "lib/pulumi/",
  "lib/engine/",
  "lib/settings/",
  "lib/haproxy/",
  "lib/state/",
  "lib/provider/",
  "lib/plan/",
  "lib/checks/",
  "lib/status/",
  "lib/site/",
  "images/",
  "rollout/",
  "summary/",
  "resources/",
  "components/",
  "swarm/",
  "hosting/",
  "plugins/",
  "index.ts",
  "sdk/",
  "tools/",
  "workshop/",
  "test/",
];
/** Hosting and Swarm both build on the lab, but not on each other. */
const WALL = /^hosting.* swarm/;

const rankOf = (file) => ORDER.findIndex((folder) => file.startsWith(folder));

const problems = new Set();
const done = new Set();

/** @param before the files that led to this one */
function visit(file, before = []) {
  if (before.includes(file)) {
    problems.add(`circular: ${[...before.slice(before.indexOf(file)), file].join(" → ")}`);
  }
  if (done.has(file) || before.includes(file)) return;
  for (const { fileName } of ts.preProcessFile(readFileSync(file, "utf8")).importedFiles) {
    const path = join(dirname(file), fileName);
    const other = [`${path}.ts`, `${path}/index.ts`].find(existsSync);
    if (!fileName.startsWith(".") || !other) continue;
    if (rankOf(other) > rankOf(file) || WALL.test(`${file} ${other}`)) {
      problems.add(`${file} must not import ${other}`);
    }
    visit(other, [...before, file]);
  }
  done.add(file);
}

for (const folder of ORDER.filter((path) => path.endsWith("/") && path !== "test/")) {
  const files = readdirSync(folder, { recursive: true }).filter(
    (name) => name.endsWith(".ts") && !basename(name).startsWith("."),
  );
  for (const name of files) visit(join(folder, name));
}
for (const problem of problems) process.stderr.write(`${problem}\n`);
process.exitCode = problems.size > 0 ? 1 : 0;
