import { mkdirSync, readdirSync, readFileSync, symlinkSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { CLI_VERSION } from "../../../../tools/launcher/findCli";
import { Computer } from "../../../support/mocks/computer";

let computer: Computer;
beforeEach(() => {
  computer = new Computer();
});
afterEach(() => computer.remove());

const SETUP = `const { pulumiCli, replaceFallbackCli } = require("./tools/setup/pulumiCli");
  await replaceFallbackCli();
  console.log(await pulumiCli.check());`;

const INSTALL = `const { pulumiCli } = require("./tools/setup/pulumiCli");
  await require("./tools/setup/step").completeSetupStep(pulumiCli);
  console.log(await pulumiCli.check());`;

const OFFICIAL = `.pulumi/versions/${CLI_VERSION}/bin`;

/** Like Pulumi's installer, this one writes the programs one by one into the folder of its fifth argument. */
function offerInstaller(meanwhile = ""): void {
  const installer = `mkdir -p "$5/bin"; cd "$5/bin"; echo whole >pulumi; : >pulumi-language-nodejs
    ${meanwhile}
    echo whole >pulumi-language-nodejs`;
  computer.install("installer", installer);
  computer.install("bin/curl", 'cat "$HOME/installer"');
  computer.install("bin/bash", 'export CALLER=$PPID; PATH=$HOME/bin:$PATH; exec /bin/bash "$@"');
}

const readPrograms = () =>
  ["pulumi", "pulumi-language-nodejs"].map((name) =>
    readFileSync(join(computer.home, OFFICIAL, name), "utf8"),
  );

test.each([
  ["a full disk", "exit 1"],
  ["a killed setup", 'kill -KILL "$CALLER"; exit'],
])("after %s, the same command completes the installation", async (_what, interruption) => {
  offerInstaller(interruption);
  expect(await computer.run(INSTALL)).not.toContain(`\n${CLI_VERSION}\n`);
  offerInstaller();
  expect(await computer.run(INSTALL)).toContain(`\n${CLI_VERSION}\n`);
  expect(readPrograms()).toEqual(["whole\n", "whole\n"]);
});

test("the setup replaces a CLI that another installer has left without its language host", async () => {
  computer.install(`${OFFICIAL}/pulumi`, "truncated");
  offerInstaller();
  await computer.run(INSTALL);
  expect(readPrograms()).toEqual(["whole\n", "whole\n"]);
  expect(readdirSync(join(computer.home, OFFICIAL, ".."))).toEqual(["bin"]);
});

test("the setup keeps a CLI that another setup has installed meanwhile", async () => {
  const other = `"$HOME/${OFFICIAL}"`;
  offerInstaller(
    `mkdir ${other}; echo other | tee ${other}/pulumi >${other}/pulumi-language-nodejs`,
  );
  expect(await computer.run(INSTALL)).toContain(`\n${CLI_VERSION}\n`);
  expect(readPrograms()).toEqual(["other\n", "other\n"]);
});

test("the setup keeps a link to a CLI", async () => {
  mkdirSync(join(computer.home, OFFICIAL), { recursive: true });
  symlinkSync(computer.install("opt/pulumi", ""), join(computer.home, OFFICIAL, "pulumi"));
  expect(await computer.run(SETUP)).toBe(`${CLI_VERSION}\n`);
});

test("the setup names a compiled CLI, and tries the download again after an hour", async () => {
  const compiled = `.cache/dynamic-scaling-lab/pulumi-${CLI_VERSION}`;
  for (const name of ["pulumi", "pulumi-language-nodejs"])
    computer.install(`${compiled}/${name}`, "");
  computer.install("bin/bash", 'echo attempt >>"$HOME/attempts"; exit 1');
  expect(await computer.run(SETUP)).toContain("compiled without cloud support");
  await computer.run(SETUP);
  expect(readFileSync(join(computer.home, "attempts"), "utf8")).toBe("attempt\n");

  utimesSync(join(computer.home, `${compiled}.failed`), 1, 1);
  offerInstaller();
  expect(await computer.run(SETUP)).toContain(`\n${CLI_VERSION}\n`);
});
