/** Checks that everything the documents refer to exists: pages, headings, files, commands and config keys. */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { OLDEST_CLI } from "../../lib/pulumi/versions";
import { SETTINGS } from "../../lib/settings/settings";
import { COMMANDS } from "../../tools/cli/commands";
import { buildProjectFiles } from "../../tools/init/files";
import { regenerateTables } from "../../workshop/reference";
import { commandsIn } from "../support/manual/commandsIn";

const DOCUMENTS = [
  "README.md",
  "CONTRIBUTING.md",
  "docs/example/README.md",
  ...readdirSync("docs")
    .filter((name) => name.endsWith(".md") && !name.startsWith("."))
    .map((name) => `docs/${name}`),
];
const read = (file: string) => readFileSync(file, "utf8");

/** The anchors that GitHub gives the headings of a page. */
const anchorsOf = (page: string) =>
  [...page.matchAll(/^#+ (.+)$/gm)].map(([, heading]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, "")
      .replaceAll(" ", "-"),
  );

/** Lists the captures of a pattern in a page for which `exists` is false. */
const findMissing = (file: string, pattern: RegExp, exists: (text: string) => boolean) =>
  [...read(file).matchAll(pattern)].map(([, text]) => text).filter((text) => !exists(text));

// The changelog also names files and keys that no longer exist, so only its links are checked.
test.each([...DOCUMENTS, "CHANGELOG.md"])(
  "the links of %s lead to pages and headings of this repository",
  (file) => {
    const isValidLink = (link: string) => {
      const [path, anchor] = link.split("#");
      const target = path ? join(dirname(file), path) : file;
      return existsSync(target) && (!anchor || anchorsOf(read(target)).includes(anchor));
    };
    expect(findMissing(file, /\]\((?!https?:)([^)\s]+)\)/g, isValidLink)).toEqual([]);
  },
);

describe.each(DOCUMENTS)("%s", (file) => {
  test("its paths are files or folders", () => {
    const pathExists = (path: string) => existsSync(path.replace(/[^/]*\*.*/, ""));
    // The exercises of the course say which files to create.
    const pathPattern =
      /(?<!create\s+)`((?:components|resources|summary|rollout|hosting|swarm|images|lib|plugins|tools|workshop|test)\/[^`\s]*)`/gi;
    // CONTRIBUTING.md says where to create NAME.
    expect(findMissing(file, pathPattern, (path) => /NAME/.test(path) || pathExists(path))).toEqual(
      [],
    );
  });

  test("its commands and config keys exist", () => {
    const isCommand = (name: string) => name in COMMANDS || name === "help";
    // A program on the page can have keys of its own.
    const isKey = (key: string) => key in SETTINGS || read(file).includes(`("${key}")`);
    const configCommand =
      /npx pulumi config (?:set|rm)(?: --stack \S+| --(?!stack)\S+)* ([a-z]\w+)/g;
    expect(findMissing(file, /npx scaling-lab ([a-z]+)/g, isCommand)).toEqual([]);
    expect(findMissing(file, configCommand, isKey)).toEqual([]);
  });
});

test.each(["CONTRIBUTING.md", "docs/architecture.md"])("the identifiers in %s exist", (file) => {
  const isInCode = (name: string) =>
    spawnSync("git", ["grep", "--quiet", "--word-regexp", name, "--", "*.ts"]).status === 0;
  expect(findMissing(file, /`(\w*[A-Z]\w*)`/g, isInCode)).toEqual([]);
});

test("git does not ignore what students hand in", () => {
  const { stdout, status } = spawnSync("git", [
    "check-ignore",
    "report/report.md",
    "logs/task 0/ha",
  ]);
  expect([String(stdout), status]).toEqual(["", 1]);
});

test("each arrow of the sequence diagram names a file", () => {
  expect(read("docs/architecture.md")).toContain("->>");
  expect(findMissing("docs/architecture.md", /->>.*?([\w/.]+)$/gm, existsSync)).toEqual([]);
});

test("the README and the changelog name the package's version", () => {
  const { version } = JSON.parse(read("package.json")) as { version: string };
  expect(read("README.md")).toContain(`This is version ${version.replace(/\.\d+$/, "")},`);
  expect(read("CHANGELOG.md")).toContain(`\n## ${version}\n`);
});

test("docs/reference.md is as `npm run format` writes it", () => {
  const text = read("docs/reference.md");
  // Prettier aligns the columns.
  const removePadding = (page: string) => page.replace(/[ -]+/g, " ");
  expect(removePadding(regenerateTables(text))).toBe(removePadding(text));
});

test("the manual promises the oldest CLI that the weekly workflow runs", () => {
  expect(read("docs/pulumi.md")).toContain(`Pulumi ${OLDEST_CLI} or newer`);
  expect(read(".github/workflows/long.yml")).toContain(`[${OLDEST_CLI}, latest]`);
});

test("a project from `init` has the provider entry that the manual names for it", () => {
  const [, entry] = /^\| A project from `init` +\| `(.*?)`/m.exec(read("docs/pulumi.md"))!;
  const files = buildProjectFiles("package", { name: "lab" });
  expect(files.find(({ path }) => path === "Pulumi.yaml")!.text).toContain(entry);
});

test("the changelog gives an older project the `runtime` that `init` writes", () => {
  const [runtime] = /^runtime:\n(?: .*\n)+/m.exec(read("CHANGELOG.md"))!;
  const files = buildProjectFiles("dynamic-scaling-lab", { name: "lab" });
  expect(files.find(({ path }) => path === "Pulumi.yaml")!.text).toContain(runtime);
});

test("the guide shows the compose file of the example, which the tests deploy", () => {
  expect(read("docs/your-app.md")).toContain(read("docs/example/compose.yaml"));
});

test("each section whose commands a test runs by its heading has commands", () => {
  const { stdout } = spawnSync("git", ["grep", "-hE", "commandsIn|follow", "--", "test/*.ts"]);
  const call = /(?:commandsIn\("(.+?)"|\.follow\("(.+?)"), "(.+?)"\)/g;
  const sections = [...String(stdout).matchAll(call)].map(([, file, page, heading]) => ({
    file: file ?? `docs/${page}.md`,
    heading,
  }));
  const hasCommands = ({ file, heading }: (typeof sections)[number]) =>
    read(file).includes(`\n## ${heading}\n`) && commandsIn(file, heading).length > 0;
  expect(sections.length).toBeGreaterThan(20);
  expect(sections.filter((section) => !hasCommands(section))).toEqual([]);
});
