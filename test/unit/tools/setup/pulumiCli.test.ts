import { readFileSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { CLI_VERSION } from "../../../../tools/launcher/findCli";
import { Computer } from "../../../support/mocks/computer";

const computer = new Computer();
afterAll(() => computer.remove());

const SETUP = `const { pulumiCli, replaceFallbackCli } = require("./tools/setup/pulumiCli");
  await replaceFallbackCli();
  console.log(await pulumiCli.check());`;

test("the setup names a compiled CLI, and tries the download again after an hour", async () => {
  const compiled = `.cache/dynamic-scaling-lab/pulumi-${CLI_VERSION}`;
  computer.install(`${compiled}/pulumi`, "");
  computer.install("bin/bash", 'echo attempt >>"$HOME/attempts"; exit 1');
  expect(await computer.run(SETUP)).toContain("compiled without cloud support");
  await computer.run(SETUP);
  expect(readFileSync(join(computer.home, "attempts"), "utf8")).toBe("attempt\n");

  utimesSync(join(computer.home, `${compiled}.failed`), 1, 1);
  const folder = `"$HOME/.pulumi/versions/${CLI_VERSION}/bin"`;
  computer.install("bin/bash", `mkdir -p ${folder} && cp "$0" ${folder}/pulumi`);
  expect(await computer.run(SETUP)).toContain(`\n${CLI_VERSION}\n`);
});
