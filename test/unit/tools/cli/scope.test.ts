import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatCommandUsage } from "../../../../tools/cli/command";
import { COMMANDS, loadCommand } from "../../../../tools/cli/commands";
import { ALL_KINDS, listUnsupported, requireSupport } from "../../../../tools/cli/scope";
import { decideDeployedKind } from "../../../../tools/stack/kind";
import { runsPackageProgram } from "../../../../tools/stack/program";
import { isForeign, isUserVolume, listOutsideSite } from "../../../../tools/stack/ownership";
import { COMMAND_TABLE, listCells } from "../../../support/projects/commandTable";

const NAMES = Object.keys(COMMANDS);

test("the table of test/support/projects/commandTable.ts has a row for each command", () => {
  expect(Object.keys(COMMAND_TABLE).sort()).toEqual(NAMES.toSorted());
});

test.each(NAMES)(
  "%s refuses the kinds that the table says, and names what to type instead",
  (name) => {
    const refused = ALL_KINDS.filter((kind) => listCells(name, kind).includes("refused"));
    const declared = loadCommand(name);
    expect(listUnsupported(declared)).toEqual(refused);
    for (const kind of refused) {
      expect(() => requireSupport(name, declared, kind)).toThrow(
        /nothing was changed\. .*: (npx|docker|--stack) /,
      );
    }
  },
);

test("--help shows the scope", () => {
  expect(formatCommandUsage("clean", loadCommand("clean"))).toMatch(
    /\nSupports: the lab, a compose project, a Swarm\.\nNot for a site in your Pulumi program: .*\nMay change: .*volumes/,
  );
  expect(formatCommandUsage("status", loadCommand("status"))).toMatch(/\nMay change: nothing\.$/);
});

test.each([
  [[], undefined],
  [["pulumi:pulumi:Stack", "docker:index/volume:Volume"], undefined],
  [["lab:index:Identity", "aws:route53/record:Record"], "lab"],
  [["lab:index:Identity", "lab:index:ComposeNode"], "lab"],
  [["lab:index:Identity", "lab:index:ComposeProject"], "compose"],
  [["lab:index:Identity", "lab:index:SwarmWebApp"], "swarm"],
  [["lab:index:Identity", "lab:index:Lab"], "program"],
  [["lab:index:LoadBalancedSite"], "program"],
])("a stack with %j has the kind %s", (types, kind) => {
  expect(decideDeployedKind(types)).toBe(kind);
});

const PLUGINS =
  "plugins: { providers: [{ name: lab, path: node_modules/dynamic-scaling-lab/plugins/lab }] }";

test.each([
  ["main: scaling-lab.cjs", "", true],
  ["main: node_modules/dynamic-scaling-lab/index.ts", "", true],
  ["main: index.ts", 'module.exports = require("dynamic-scaling-lab").program;', true],
  [PLUGINS, 'import { program } from "dynamic-scaling-lab";\nexport = program;', true],
  [PLUGINS, '// My program.\nimport { LoadBalancedSite } from "dynamic-scaling-lab";', false],
  ["main: .", "", false],
  ["", 'import * as aws from "@pulumi/aws";', false],
])("with %j and %j in index.ts, the package's program runs: %s", (settings, program, expected) => {
  const folder = mkdtempSync(join(tmpdir(), "kind-"));
  writeFileSync(join(folder, "Pulumi.yaml"), `name: scaling-lab\n${settings}\n`);
  writeFileSync(join(folder, "index.ts"), program);
  expect(runsPackageProgram(folder)).toBe(expected);
  rmSync(folder, { recursive: true });
});

test.each([
  ["aws:route53/record:Record", true, true],
  ["docker-build:index:Image", true, true],
  ["pulumi-nodejs:dynamic:Resource", true, true],
  ["lab:index:LoadBalancedSite", false, true],
  ["pulumi:providers:aws", true, false],
  ["shop:index:Database", false, false],
  ["docker:index/container:Container", true, false],
  ["lab:index:Identity", true, false],
])("%s, custom: %s, is foreign to the package's program: %s", (type, custom, expected) => {
  expect(isForeign({ urn: "", type, custom })).toBe(expected);
});

test("a volume's label decides whether it is the user's, not its name", () => {
  const volume = { urn: "::closed", type: "docker:index/volume:Volume" };
  const labels = [{ label: "dynamic-scaling-lab.stack", value: "dev" }];
  expect(isUserVolume({ ...volume, outputs: { name: "heig-closed" } })).toBe(true);
  expect(isUserVolume({ ...volume, outputs: { name: "heig-closed", labels } })).toBe(false);
});

test("in a program, everything but a site's component, its children and the images is outside the site", () => {
  const resources = [
    ["", "lab:index:Lab", "shop"],
    ["lab:index:Lab$", "docker:index/container:Container", "shop-s1"],
    ["", "docker:index/image:Image", "image"],
    ["", "pulumi:providers:docker", "remote"],
    ["", "lab:index:Lab", "shop-api"],
    ["lab:index:Lab$", "docker:index/container:Container", "shop-api-s1"],
    ["", "docker:index/container:Container", "shop-db"],
    ["", "aws:route53/record:Record", "shop-name"],
  ].map(([parent, type, name]) => ({ type, urn: `urn:pulumi:dev::p::${parent}${type}::${name}` }));
  expect(listOutsideSite(resources, "shop")).toEqual(resources.slice(4));
});
