import { readFileSync } from "node:fs";
import { OLDEST_CLI, TESTED_CLI, TESTED_SDK } from "../../../../lib/pulumi/versions";
import { CLI_VERSION } from "../../../../tools/launcher/findCli";

test("messages name the versions of Pulumi that are installed", () => {
  expect(TESTED_CLI).toBe(CLI_VERSION);
  expect(jest.requireActual("@pulumi/pulumi/package.json")).toHaveProperty("version", TESTED_SDK);
});

test("the manual promises the oldest CLI that the weekly workflow runs", () => {
  expect(readFileSync("docs/pulumi.md", "utf8")).toContain(`Pulumi ${OLDEST_CLI} or newer`);
  expect(readFileSync(".github/workflows/long.yml", "utf8")).toContain(`[${OLDEST_CLI}, latest]`);
});
