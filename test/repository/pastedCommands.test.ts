/** Users paste commands into the default shell of macOS, an interactive zsh, where the BSD tools run them. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import ts from "typescript";
import { parseCommands } from "../support/manual/commandsIn";

const QUOTED = /'[^']*'|"(\\.|[^"\\])*"/g;

/** An interactive zsh passes a comment on as arguments. */
const COMMENT = /(^|\s)#/;
/** If a pattern matches no file, zsh does not run the command. Only one like `Pulumi*.yaml` is meant to match files. */
const PATTERN = /\*(?!\.\w)|\?|\[\S+\]/;
const GNU_ONLY = /\b(sed -i|install -D|grep -\w*P|stat -c|date -d|base64 -w|xargs -d)/;

function isPortable(command: string): boolean {
  const unquoted = command.replace(QUOTED, "TEXT");
  return ![COMMENT, PATTERN, GNU_ONLY].some((mistake) => mistake.test(unquoted));
}

const listFiles = (...patterns: string[]) =>
  execFileSync("git", ["ls-files", "--", ...patterns], { encoding: "utf8" })
    .trim()
    .split("\n");

test.each([
  ["npm start    # installs what is missing", false],
  ["# Rebuild the images.", false],
  ["curl http://127.0.0.1/?a", false],
  ["npx pulumi config set --path list[0] a", false],
  ["sed -i s/a/b/ .env", false],
  ["npm install git+URL#COMMIT", true],
  [`curl "http://127.0.0.1/?[1-2]" | grep ' # a'`, true],
  ["[ -e .env ] || touch .env", true],
])("%s is portable: %s", (command, expected) => {
  expect(isPortable(command)).toBe(expected);
});

test("the command blocks of all documents are portable", () => {
  const blocks = /^ *```(?:sh|shell|bash|zsh|console)\n([^]*?)^ *```/gm;
  const commands = listFiles("*.md").flatMap((file) =>
    parseCommands(readFileSync(file, "utf8"), blocks).map((command) => ({ file, command })),
  );
  expect(commands).toContainEqual({ file: "README.md", command: "npm start" });
  expect(commands.filter(({ command }) => !isPortable(command))).toEqual([]);
});

/** The lines of the strings and templates in a source file. */
function listTexts(file: string): string[] {
  const source = ts.createSourceFile(file, readFileSync(file, "utf8"), ts.ScriptTarget.Latest);
  const texts: string[] = [];
  const visit = (node: ts.Node) => {
    if (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) {
      texts.push(...node.getText(source).split("\n"));
    }
    node.forEachChild(visit);
  };
  visit(source);
  return texts;
}

test("no message has a command with a comment, or with an option that only GNU tools know", () => {
  const withComment = /(\b(docker|git|npm|npx|pulumi|ssh|sudo) .*|\}) # /;
  const texts = listFiles("*.ts", "*.cjs", ":!test").flatMap(listTexts);
  expect(texts).toContain('"docker builder prune"');
  expect(texts.filter((text) => withComment.test(text) || GNU_ONLY.test(text))).toEqual([]);
});
