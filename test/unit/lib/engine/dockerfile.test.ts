import { execFileSync } from "node:child_process";
import { parseDockerfile } from "../../../../lib/engine/dockerfile";

const DOCKERFILE = `FROM --platform=linux/amd64 node:24 AS Build
RUN python3 <<EOF
from os import path
EOF
FROM nginx
COPY --from=build \\
  # The pages.
  /dist \\

  /site
`;

const summarize = (text: string) =>
  parseDockerfile(text).instructions.map(({ name, words }) => [name, ...words].join(" "));

test.each([
  ["plain", DOCKERFILE],
  ["with CRLF", DOCKERFILE.replaceAll("\n", "\r\n")],
  ["with a byte order mark", `\uFEFF${DOCKERFILE}`],
  ["in lower case", DOCKERFILE.replace(/^(FROM|RUN|COPY)/gm, (name) => name.toLowerCase())],
  ["indented", DOCKERFILE.replace(/^(FROM|RUN|COPY) /gm, " \t$1\t")],
  ["with spaces after a backslash", DOCKERFILE.replaceAll("\\", "\\  ")],
  ["with the escape directive", `# escape=\`\n${DOCKERFILE.replaceAll("\\", "`")}`],
  ["with a space before a heredoc's delimiter", DOCKERFILE.replace("<<", "<< ")],
  ["with a quoted delimiter", DOCKERFILE.replace("<<EOF", "<<'EOF'")],
])("a Dockerfile has the same instructions %s", (_, text) => {
  expect(summarize(text)).toEqual([
    "FROM node:24 AS Build",
    "RUN python3 <<EOF",
    "FROM nginx",
    "COPY /dist /site",
  ]);
  expect(parseDockerfile(text).instructions.at(-1)!.copiesFrom).toEqual(["build"]);
});

test("an instruction has the number of its first line, and its flags as written", () => {
  const { instructions } = parseDockerfile(DOCKERFILE);
  expect(instructions.map(({ line }) => line)).toEqual([1, 2, 5, 6]);
  expect(instructions[0].flags).toEqual(["--platform=linux/amd64"]);
});

test.each(['echo "cat <<EOF > file" > script', "echo $((1 <<2))", "cat <<<text"])(
  "RUN %s starts no heredoc",
  (command) => {
    const { stages } = parseDockerfile(`FROM node\nRUN ${command}\nFROM nginx`);
    expect(stages.map(({ image }) => image)).toEqual(["node", "nginx"]);
  },
);

test.each([
  ['COPY --chown=1 ["my files", "/files"]', ["my files", "/files"]],
  ['COPY "files" /files', ["files", "/files"]],
  ["COPY [ab].conf /etc/", ["[ab].conf", "/etc/"]],
  ["COPY", []],
])("the words of %s", (text, words) => {
  expect(parseDockerfile(text).instructions[0].words).toEqual(words);
});

test("a stage has the image and the instructions of the stage on which it is based", () => {
  const text = "ARG A\nFROM nginx AS Base\nEXPOSE 80\nFROM node\nUSER node\nFROM base\nCMD x";
  const { image, instructions } = parseDockerfile(text).stages.at(-1)!;
  expect(image).toBe("nginx");
  expect(instructions.map(({ name }) => name)).toEqual(["FROM", "EXPOSE", "FROM", "CMD"]);
});

test("planning the example application does not load the parser", () => {
  const script = `
    require("./lib/plan/planTopology").planTopology(require("./test/support/data/labConfig").LAB);
    console.log(JSON.stringify(Object.keys(require.cache).some((file) => file.includes("dockerfile-ast"))));`;
  const args = ["--require", "./typescript.cjs", "--eval", script];
  expect(execFileSync(process.execPath, args, { encoding: "utf8" })).toBe("false\n");
});
