import { existsSync, readFileSync } from "node:fs";

const rows = readFileSync("test/promises.md", "utf8").matchAll(/^\| (.+?) +\| (`.+?) +\|$/gm);

function readTests(name: string): string {
  const cases = `test/e2e/${name}.cases.ts`;
  return readFileSync(existsSync(cases) ? cases : `test/e2e/${name}.test.ts`, "utf8");
}

test("each test that test/promises.md names exists", () => {
  const named: { file: string; title: string }[] = [];
  for (const [, , tests] of rows) {
    for (const [, file, title] of tests.matchAll(/(?:`([\w/]+)` )?"(.+?)"/g)) {
      named.push({ file: file ?? named.at(-1)!.file, title });
    }
  }
  const isMissing = ({ file, title }: (typeof named)[number]) => !readTests(file).includes(title);
  expect(named.length).toBeGreaterThan(50);
  expect(named.filter(isMissing)).toEqual([]);
});
