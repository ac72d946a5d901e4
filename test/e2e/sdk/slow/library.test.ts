/** The installed package in your Pulumi program. Each test has a project in a subfolder, and all share node_modules. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { findFreePortRange } from "../../../../lib/checks/freePorts";
import { createTestCertificate } from "../../../support/data/certificate";
import { engine, removeObjects } from "../../../support/lab/checkout";
import { copyInstalledPackage } from "../../../support/projects/installedPackage";
import { UserProject } from "../../../support/projects/userProject";

const user = new UserProject();
beforeAll(async () => {
  await copyInstalledPackage(user.folder);
  await user.run("npm install typescript@5.9.3");
});
beforeEach(() => {
  user.env = {};
});
afterAll(() => user.remove());

/** The projects are subfolders of the one that has the package. */
const PLUGINS = `plugins:
  providers:
    - { name: lab, path: ../node_modules/dynamic-scaling-lab/plugins/lab }
    - { name: docker, path: ../node_modules/dynamic-scaling-lab/plugins/docker-auto }
`;

/** Writes a project into a subfolder. @returns a function that runs commands there */
function createProject(name: string, files: Record<string, string>) {
  const allFiles = {
    "Pulumi.yaml": `name: ${name}\nruntime: nodejs\n${PLUGINS}`,
    "package.json": '{ "devDependencies": { "typescript": "5.9.3" } }',
    ...files,
  };
  for (const [path, text] of Object.entries(allFiles)) user.write({ [join(name, path)]: text });
  return (command: string) => user.run(command, name);
}

/** A component needs no provider, and Pulumi deletes it like any resource that a run does not declare. */
const DATA = `import * as pulumi from "@pulumi/pulumi";
export const data = new pulumi.ComponentResource("test:index:Data", "data");
`;

describe("`npx pulumi up` deletes no resource that its preview shows as unchanged", () => {
  test.each<[string, Record<string, string>]>([
    [
      "function",
      {
        "data.ts": DATA,
        "index.ts": 'import { data } from "./data";\nexport = async () => ({ urn: data.urn });',
      },
    ],
    ["es-module", { "package.json": '{ "type": "module" }', "index.js": DATA }],
    ["outside", { "../shared/data.ts": DATA, "index.ts": 'import "../shared/data";' }],
  ])("%s", async (name, files) => {
    const run = createProject(name, files);
    await run("npx pulumi up --skip-preview");
    const output = await run("npx pulumi up");
    expect(output.match(/2 unchanged/g)).toHaveLength(2);
    expect(await run("npx pulumi stack export")).toContain("test:index:Data");
  });
});

describe("Pulumi compiles the program", () => {
  // The package must leave the compiler and the source maps of the project as they are.
  const DECORATED = `import "dynamic-scaling-lab"; const mark = (target: object, key: string) => console.log("marked " + key);
class Shop { @mark name = "shop"; }
export const name = new Shop().name;
`;

  test("with its tsconfig.json, and errors name the file and the line", async () => {
    const run = createProject("tsconfig", {
      "tsconfig.json": '{ "compilerOptions": { "experimentalDecorators": true } }',
      "index.ts": DECORATED,
    });
    expect(await run("npx pulumi preview")).toContain("marked name");
    user.write({ "tsconfig/index.ts": `${DECORATED}const n: number = "x";\n` });
    await expect(run("npx pulumi preview")).rejects.toThrow(/index\.ts\(4,7\): error TS2322/);
    user.write({ "tsconfig/index.ts": `${DECORATED}throw new Error("broken");\n` });
    await expect(run("npx pulumi preview")).rejects.toThrow(/broken\n.*index\.ts:4:/);
  });

  test("with the package's types, which reject invalid settings", async () => {
    const run = createProject("types", {
      "index.ts": `import { LoadBalancedSite } from "dynamic-scaling-lab";
new LoadBalancedSite("a", { image: "a", settings: { drainTimeout: 10, updateOrder: "stop-first" } });
new LoadBalancedSite("b", { image: "b", settings: { drainTimeout: "10" } });
new LoadBalancedSite("c", { image: "c", settings: { drainTimout: 10 } });
new LoadBalancedSite("d", { image: "d", settings: { statsPassword: 12345678 } });
`,
    });
    const output = await run("npx pulumi preview").catch(({ message }: Error) => message);
    const lines = [...output.matchAll(/index\.ts\((\d+),\d+\): error/g)].map(([, line]) => line);
    expect([...new Set(lines)]).toEqual(["3", "4", "5"]);
  });
});

test("`require` and `import` find the same exports, and the project has one copy of the SDK", async () => {
  const names = "Lab, LoadBalancedSite, program";
  const print = `console.log([${names}].map((it) => typeof it).join())`;
  const run = createProject("exports", {
    "a.cjs": `const { ${names} } = require("dynamic-scaling-lab"); ${print}`,
    "b.mjs": `import { ${names} } from "dynamic-scaling-lab"; ${print}`,
  });
  expect(await run("node a.cjs; node b.mjs")).toBe("function,function,function\n".repeat(2));
  const copies = await user.run("npm ls --all --parseable @pulumi/pulumi");
  expect(copies.trim()).toBe(join(user.folder, "node_modules/@pulumi/pulumi"));
});

test("a project with its own CLI and login keeps its stacks, also in npm scripts", async () => {
  user.installPulumi();
  const run = createProject("own-login", {
    "package.json": '{ "scripts": { "deploy": "pulumi up --yes --expect-no-changes" } }',
    "index.js": DATA.replace(
      /import \* as pulumi from (.*);/,
      "const pulumi = require($1);",
    ).replace("export ", ""),
  });
  await run(`pulumi login "file://${user.home}" && pulumi stack init prod && pulumi up`);
  try {
    expect(await run("npm run deploy")).toContain("2 unchanged");
    expect(await run("npx pulumi stack ls --json")).toBe(await run("pulumi stack ls --json"));
    delete user.env.PULUMI_CONFIG_PASSPHRASE;
    await expect(run("npx scaling-lab passphrase")).rejects.toThrow("change-secrets-provider");
    // The login alone is enough, for example if the only CLI is one that the Automation API has installed.
    delete user.env.PATH;
    expect(await run("npx pulumi stack ls --json")).toContain('"prod"');
    expect(existsSync(join(user.folder, "own-login/.pulumi-state"))).toBe(false);
  } finally {
    await run("npx pulumi logout --all");
  }
});

test("an inline program of the Automation API deploys a site, and its outputs resolve only once usable", async () => {
  user.installPulumi();
  const port = await findFreePortRange("e2e-inline", 1);
  const run = createProject("inline", {
    "package.json": '{ "scripts": { "start": "node main.cjs" } }',
    "main.cjs": `const { execSync } = require("node:child_process");
const { dirname, join } = require("node:path");
const { automation, runtime } = require("@pulumi/pulumi");
const { Lab } = require("dynamic-scaling-lab");
const plugins = join(dirname(require.resolve("dynamic-scaling-lab")), "plugins");
const providers = [{ name: "lab", path: plugins + "/lab" }, { name: "docker", path: plugins + "/docker-auto" }];
const projectSettings = { name: "inline", runtime: "nodejs", backend: { url: "file://" + __dirname }, plugins: { providers } };
const declare = () => new Lab("e2e-inline", { httpPort: ${port}, nodeCount: 1 });
const withOutputs = async () => {
  const site = declare();
  return {
    status: site.url.apply(async (url) => runtime.isDryRun() ? 0 : (await fetch(url)).status),
    driver: site.networkName.apply((name) => String(execSync("docker network inspect -f {{.Driver}} " + name)).trim()),
  };
};
(async () => {
  const args = { projectName: "inline", stackName: "e2e-inline", program: withOutputs };
  const stack = await automation.LocalWorkspace.createOrSelectStack(args, { projectSettings });
  try {
    const { status, driver } = (await stack.up()).outputs;
    // A program that uses no output of the site has to wait for it too.
    const { changeSummary } = await stack.preview({ program: async () => void declare() });
    const refused = async () => void new Lab("e2e-inline", { nodeCount: 0 });
    const error = await stack.up({ program: refused }).then(() => "", ({ message }) => message);
    const isServing = (await fetch("http://127.0.0.1:${port}")).ok;
    console.log(JSON.stringify({ status: status.value, driver: driver.value, changeSummary, error, isServing }));
  } finally {
    await stack.destroy();
  }
})();
`,
  });
  try {
    expect(JSON.parse(await run("npm start --silent"))).toEqual({
      status: 200,
      driver: "bridge",
      changeSummary: { same: expect.any(Number) as number },
      error: expect.stringContaining("nodeCount: got 0") as string,
      isServing: true,
    });
  } finally {
    await removeObjects(engine, "e2e-inline");
  }
});

test("a site is refused if its Docker provider points to another engine", async () => {
  const run = createProject("other-engine", {
    "index.js": `const docker = require("@pulumi/docker");
const { Lab } = require("dynamic-scaling-lab");
const provider = new docker.Provider("other", { host: "tcp://127.0.0.1:1", disableDockerDaemonCheck: true });
new Lab("e2e-other", { httpPort: ${await findFreePortRange("e2e-other", 1)} }, { providers: [provider] });
`,
  });
  await expect(run("npx pulumi preview")).rejects.toThrow(
    /export DOCKER_HOST=tcp:\/\/127\.0\.0\.1:1|does not support .*host/,
  );
});

test("an invalid key ends the update, even if the program waits for the site", async () => {
  const run = createProject("invalid-key", {
    "site.pem": createTestCertificate().replace(/-+BEGIN PRIVATE KEY[^]*PRIVATE KEY-+/, ""),
    "index.js": `const { Lab } = require("dynamic-scaling-lab");
const tlsCertificate = require("node:fs").readFileSync("site.pem", "utf8");
const site = new Lab("e2e-key", { settings: { tlsCertificate } });
module.exports = () => new Promise((resolve) => site.url.apply((url) => resolve({ url })));
`,
  });
  await expect(run("npx pulumi up --skip-preview")).rejects.toThrow("private key too");
});
