// Rejects a name that two source files export, so that a search for a name finds one definition.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import process from "node:process";

const DECLARATION =
  /^export (?:abstract |async )?(?:class|const|function\*?|interface|let|type) (\w+)/gm;
const SOURCES = ["*.ts", ":!*.d.ts", ":!test"];

const listed = ["ls-files", "--cached", "--others", "--exclude-standard", ...SOURCES];
const files = execFileSync("git", listed, { encoding: "utf8" }).split("\n");

const firstFileByName = new Map();
for (const file of files.filter((name) => existsSync(name))) {
  for (const [, name] of readFileSync(file, "utf8").matchAll(DECLARATION)) {
    const first = firstFileByName.get(name) ?? file;
    firstFileByName.set(name, first);
    if (first === file) continue;
    process.stderr.write(`${file}: ${name} is also exported by ${first}\n`);
    process.exitCode = 1;
  }
}
