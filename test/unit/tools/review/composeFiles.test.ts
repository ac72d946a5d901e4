/** Reads compose files with the real Docker Compose, as a pull request has them: without the files that git ignores. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { completeCompose } from "../../../../tools/review/composeFiles";
import type { Copy } from "../../../../tools/review/copy";

let mockCheckout: string;
jest.mock("../../../../tools/review/git", () => ({
  findRoot: () => mockCheckout,
  isIgnoredByGit: (path: string) => path.endsWith(".env"),
}));

const FILES: Record<string, string> = {
  "compose.yaml": `include: [cache.yaml]
services:
  web: { image: "shop:\${TAG}", env_file: web.env, environment: [SECRET, "A=\${PRIMARY}", "B=\${REPLICA}"] }
  db: { image: "postgres:\${MAJOR:-15}", volumes: ["\${DATA_DIR}:/var/lib/postgresql/data"] }
  search: { image: "solr:8", profiles: [production] }
`,
  "cache.yaml": "services: { cache: { image: 'redis:7' } }",
  "production.yaml": "services: { db: { image: 'postgres:15', ports: !reset [] } }",
};

let copy: Copy;
beforeEach(() => {
  mockCheckout = mkdtempSync(join(tmpdir(), "review-"));
  const root = join(mockCheckout, "copy");
  mkdirSync(root);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(root, name), text);
  copy = { root, cwd: root, suppliedFiles: [] };
});
afterEach(() => rmSync(mockCheckout, { recursive: true }));

const toSubject = (text: string) => text.split(",")[0];

test("each stack names the files and variables that it lacks", () => {
  const listUnknown = (app: string) =>
    Object.keys(completeCompose(app, copy, []).unknown)
      .map(toSubject)
      .sort();
  const lacking = ["$DATA_DIR", "$PRIMARY", "$REPLICA", "$TAG", ".env", "web.env"];
  expect(listUnknown(".")).toEqual(lacking);
  expect(listUnknown(".")).toEqual(lacking);
  expect(listUnknown("cache.yaml")).not.toContain("web.env");
});

test.each([
  ["production.yaml", "15", "17", ["production.yaml"]],
  ["compose.yaml", "A=${PRIMARY}", "A=${REPLICA}", ["$PRIMARY", "$REPLICA"]],
  ["compose.yaml", "15", "17", ["$MAJOR"]],
  ["compose.yaml", "SECRET, ", "", ["$SECRET"]],
  ["compose.yaml", "solr:8", "solr:9", ["the service search"]],
  ["compose.yaml", "web: {", "web: { init: true,", []],
  ["cache.yaml", "7", "8", []],
])("in %s, a change from %s to %s leaves unexamined: %j", (file, from, to, expected) => {
  const before = completeCompose(".", copy, [file]).unknown;
  writeFileSync(join(copy.root, file), FILES[file].replace(from, to));
  const after = completeCompose(".", copy, [file]).unknown;
  const changed = Object.keys({ ...before, ...after }).filter(
    (name) => before[name] !== after[name],
  );
  expect(changed.map(toSubject).sort()).toEqual(expected);
});

test("if Compose needs a real value, the error names the variable and the remedy", () => {
  const text = "services: { web: { image: shop, stop_grace_period: $GRACE } }";
  writeFileSync(join(copy.root, "compose.yaml"), text);
  expect(() => completeCompose(".", copy, [])).toThrow(/no value for GRACE.*`env:`/);
});
