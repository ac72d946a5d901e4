import { execFileSync } from "node:child_process";
import { readIgnored } from "../../lib/engine/dockerignore";
import { isStray } from "../../lib/engine/strayFiles";
import { listStrayFiles } from "../support/data/strayFiles";

const PATHS = listStrayFiles("run").map((name) => `rootfs/etc/s6/dns/${name}`);

test("git ignores the stray files of file managers and editors", () => {
  const ignored = execFileSync("git", ["check-ignore", ...PATHS], { encoding: "utf8" });
  expect(ignored.trim().split("\n")).toEqual(PATHS);
});

test("stray files do not change the image of the simulated machines", () => {
  const folder = "workshop/machines/image";
  const ignored = readIgnored({ folder, dockerfile: `${folder}/Dockerfile` });
  expect(PATHS.filter((path) => !ignored.has(path))).toEqual([]);
});

test("no tracked file counts as a stray file", () => {
  const files = execFileSync("git", ["ls-files"], { encoding: "utf8" }).split("\n");
  expect(files.filter(isStray)).toEqual([]);
});
