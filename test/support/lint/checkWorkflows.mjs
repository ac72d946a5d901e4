// Checks .github/workflows, and the workflow in docs/server.md, with actionlint; `npm run lint` calls it.
import { readdirSync, readFileSync } from "node:fs";
import process from "node:process";
import { createLinter } from "actionlint";

/** The package's list of runners is older than this one. */
const NEWER_RUNNER = 'label "ubuntu-24.04-arm" is unknown';

const folder = ".github/workflows";
const workflows = readdirSync(folder)
  .filter((name) => /^\w.*\.yml$/.test(name))
  .map((name) => {
    const file = `${folder}/${name}`;
    return [file, readFileSync(file, "utf8")];
  });
const [before, block] = readFileSync("docs/server.md", "utf8").split("```yaml\n");
// Empty lines replace the text before the block, so that messages have the line numbers of the document.
workflows.push(["docs/server.md", before.replace(/.+/g, "") + "\n" + block.split("```")[0]]);

const lint = await createLinter();
const problems = workflows
  .flatMap(([file, text]) => lint(text, file))
  .filter(({ message }) => !message.startsWith(NEWER_RUNNER));
for (const { file, line, message } of problems) {
  process.stderr.write(`${file}:${line}: ${message}\n`);
}
process.exitCode = problems.length > 0 ? 1 : 0;
