import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listCheckoutFiles } from "../support/data/checkoutFiles";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "checkout-files-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ["a download", undefined],
  ["a download in a repository that ignores it", "."],
  ["a clone", "lab"],
  ["a checkout that contains another repository", "lab/shop"],
])("a copy of %s gets neither ignored files nor stack files", (_, repository) => {
  const checkout = join(folder, "lab");
  mkdirSync(checkout);
  writeFileSync(join(folder, ".gitignore"), "*\n");
  writeFileSync(join(checkout, ".gitignore"), "*.log\n");
  for (const file of ["Pulumi.yaml", "Pulumi.dev.yaml", "index.ts", "up.log"]) {
    writeFileSync(join(checkout, file), "");
  }
  if (repository) execFileSync("git", ["init", "--quiet", repository], { cwd: folder });
  expect(listCheckoutFiles(checkout)).toEqual([".gitignore", "Pulumi.yaml", "index.ts"]);
});
