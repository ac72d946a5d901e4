/** What the documents name exists: pages, headings, files, commands and config keys. */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { SETTINGS } from "../../../lib/settings/settings";
import { COMMANDS } from "../../../tools/cli/commands";

const DOCUMENTS = [
  "README.md",
  "CONTRIBUTING.md",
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

/** The texts of a page that match the group of a pattern, without those for which `exists` is true. */
const findMissing = (file: string, pattern: RegExp, exists: (found: string) => boolean) =>
  [...read(file).matchAll(pattern)].map(([, found]) => found).filter((found) => !exists(found));

describe.each(DOCUMENTS)("%s", (file) => {
  test("its links lead to pages and headings of this repository", () => {
    const leads = (link: string) => {
      const [path, anchor] = link.split("#");
      const target = path ? join(dirname(file), path) : file;
      return existsSync(target) && (!anchor || anchorsOf(read(target)).includes(anchor));
    };
    expect(findMissing(file, /\]\((?!https?:)([^)\s]+)\)/g, leads)).toEqual([]);
  });

  test("its paths are files or folders", () => {
    const isThere = (path: string) => existsSync(path.replace(/[^/]*\*.*/, ""));
    // The exercises of the course say which files to create.
    const own =
      /(?<!create\s+)`((?:components|rollout|hosting|swarm|images|lib|plugins|tools|workshop|test)\/[^`\s]*)`/gi;
    // CONTRIBUTING.md says where to create NAME.
    expect(findMissing(file, own, (path) => /NAME/.test(path) || isThere(path))).toEqual([]);
  });

  test("its commands and config keys exist", () => {
    const isCommand = (name: string) => name in COMMANDS || name === "help";
    // A program on the page can have keys of its own.
    const isKey = (key: string) => key in SETTINGS || read(file).includes(`("${key}")`);
    const set = /npx pulumi config (?:set|rm)(?: --stack \S+| --(?!stack)\S+)* ([a-z]\w+)/g;
    expect(findMissing(file, /npx scaling-lab ([a-z]+)/g, isCommand)).toEqual([]);
    expect(findMissing(file, set, isKey)).toEqual([]);
  });
});

test("git does not ignore what students hand in", () => {
  const { stdout, status } = spawnSync("git", [
    "check-ignore",
    "report/report.md",
    "logs/task 0/ha",
  ]);
  expect([String(stdout), status]).toEqual(["", 1]);
});
