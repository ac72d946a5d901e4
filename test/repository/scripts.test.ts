/** `npm start` omits the development packages, so a script that runs one of them has to install them first. */
import { readFileSync } from "node:fs";

const { scripts } = JSON.parse(readFileSync("package.json", "utf8")) as {
  scripts: Record<string, string>;
};
const withDevTools = Object.keys(scripts).filter((name) =>
  /\b(eslint|jest|knip|prettier|run-p|tsc)\b/.test(scripts[name]),
);

/** A script's commands, including those of the scripts that it calls. */
const expand = (name: string): string =>
  (scripts[name] ?? "").replace(/npm run (\S+)/g, (_, called: string) => expand(called));

test.each(withDevTools)("npm run %s installs the development packages first", (name) => {
  expect(expand(name)).toMatch(/^node tools\/setup\/dependencies\.cjs && /);
});
