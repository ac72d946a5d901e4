/** A state in PostgreSQL, the only backend besides files that runs without a cloud account. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import type Docker from "dockerode";
import { findFreePortRange } from "../../../../lib/checks/freePorts";
import { CLI_VERSION, findCli } from "../../../../tools/launcher/findCli";
import { scenario } from "../../../support/jest/scenario";
import { engine, LabCheckout, type Outcome } from "../../../support/lab/checkout";
import { eventually } from "../../../support/lab/observe";
import { commandsIn } from "../../../support/manual/commandsIn";
import { buildDataStores } from "../../../support/projects/fullStack";
import { removeByPrefix } from "../../../support/projects/realSite";

const STACK = "e2e-backend";
const PASSWORD = "of-the-database";
const REFUSAL = /passphrase: got the empty one for stack e2e-backend, .* postgres: backend/;
const LOCAL = "file://./.pulumi-state?metadata=skip";
const move = commandsIn("docs/pulumi.md", "Share the state").map((command) =>
  command.replace(/\bdev\b/g, STACK),
);

let lab: LabCheckout;
let database: Docker.Container;
let address: string;

/** Runs commands as a user types them. `pulumi` is the CLI without the launcher. */
const attempt = (commands: string): Promise<Outcome> =>
  lab.shell(`export PULUMI_HOME="$PWD/.home" PULUMI_SKIP_CONFIRMATIONS=true PULUMI_STACK=${STACK}
${commands.replaceAll("npx ", "tools/pulumi/bin/")}`);

async function run(commands: string): Promise<string> {
  const { code, output } = await attempt(commands);
  if (code !== 0) throw new Error(`${commands} exited with ${code}:\n${output}`);
  return output;
}

/** @returns the commands that the refusal recommends */
async function expectRefusal(command: string): Promise<string> {
  const { code, output } = await attempt(command);
  expect(output).toMatch(REFUSAL);
  expect(output).not.toContain(PASSWORD);
  expect(code).not.toBe(0);
  return /with one: (.*)/.exec(output)![1];
}

const readNodeId = async () => (await lab.container("s1").inspect()).Id;

/** The files of the local state that contain a text. */
function listStateFilesWith(text: string): string[] {
  const folder = join(lab.folder, ".pulumi-state");
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => join(parentPath, name))
    .filter((file) => readFileSync(file, "utf8").includes(text));
}

const readSalt = () =>
  /encryptionsalt: (.*)/.exec(readFileSync(join(lab.folder, `Pulumi.${STACK}.yaml`), "utf8"))![1];

beforeAll(async () => {
  await removeByPrefix(`${STACK}-database`);
  await buildDataStores();
  const port = await findFreePortRange(`${STACK}-database`, 1);
  database = await engine.createContainer({
    name: `${STACK}-database-1`,
    Image: "e2e-fixture/postgres",
    Env: [`POSTGRES_PASSWORD=${PASSWORD}`],
    ExposedPorts: { "5432/tcp": {} },
    HostConfig: { PortBindings: { "5432/tcp": [{ HostIp: "127.0.0.1", HostPort: String(port) }] } },
  });
  await database.start();
  address = `postgres://postgres:${PASSWORD}@127.0.0.1:${port}/postgres?sslmode=disable`;

  lab = await LabCheckout.create(STACK);
  // The launcher uses this backend only with the official CLI, so the machine's CLI takes its place.
  const bin = join(lab.folder, ".home/versions", CLI_VERSION, "bin");
  mkdirSync(bin, { recursive: true });
  for (const name of readdirSync(dirname(findCli()!))) {
    symlinkSync(join(dirname(findCli()!), name), join(bin, name));
  }
  await eventually(() => run(`PULUMI_BACKEND_URL='${address}' npx pulumi stack ls`));
  await lab.configure("nodeCount", 1);
  await run("npx pulumi up --skip-preview");
});
afterAll(() => database?.remove({ force: true, v: true }));
afterAll(() => lab?.remove());

scenario("a site with the empty passphrase", (test) => {
  let restoreProject: () => void;

  test.step("whose state an earlier release has moved deploys nothing", async () => {
    lab.edit("images/webapp/src/app.ts", /$/, 'console.log("second");\n');
    await run("npx pulumi up --skip-preview && npx pulumi stack export --file state.json");
    restoreProject = lab.edit("Pulumi.yaml", LOCAL, `${address}&table=earlier`);
    await run(`export PULUMI_CONFIG_PASSPHRASE=
      pulumi stack init ${STACK} && pulumi stack import --file state.json`);
    const node = await readNodeId();
    await lab.configure("nodeMemory", 300);
    await expectRefusal("npx pulumi up");
    await expectRefusal("npx scaling-lab start");
    await expectRefusal("PULUMI_CONFIG_PASSPHRASE= pulumi up --skip-preview");
    expect(await readNodeId()).toBe(node);
  });

  test.step("can be exported and rolled back, which does not lift the refusal", async () => {
    expect(await run("npx pulumi stack export")).toContain("lab:index:Identity");
    expect(await run("npx scaling-lab rollback --yes")).toContain("Rolled back:");
    await expectRefusal("npx pulumi up --skip-preview");
  });

  test.step("can be destroyed", async () => {
    await run("npx pulumi destroy --skip-preview && npx pulumi config rm rollback");
    expect(await lab.leftovers()).toEqual([]);
  });

  test.step("is refused in your Pulumi program, before its secrets are stored", async () => {
    const site =
      'new (require("./sdk/sites").LoadBalancedSite)("shop", { image: "none", secrets: { token: "a" } })';
    const restoreProgram = lab.edit("index.ts", "export = main;", `${site};`);
    await expectRefusal("npx pulumi up --skip-preview");
    expect(await run("npx pulumi stack export")).not.toContain("ciphertext");
    restoreProgram();
    restoreProject();
    await run("npx scaling-lab start");
  });

  test.step("moves only after the refusal's commands, which leave no readable copy", async () => {
    const salt = readSalt();
    const node = await readNodeId();
    lab.edit("Pulumi.yaml", LOCAL, address);
    await run(move[0]);
    const remedy = await expectRefusal(move[1]);
    expect(await run("npx pulumi stack export")).not.toContain("lab:index:Identity");
    expect(listStateFilesWith(salt).length).toBeGreaterThan(3);

    await run([remedy, ...move].join("\n"));
    expect(listStateFilesWith(salt)).toEqual([]);
    expect(await run("npx pulumi stack export")).not.toContain(salt);
    await run("npx pulumi up --skip-preview");
    expect(await readNodeId()).toBe(node);
  });

  test.step("is encrypted where it is, also if the project has a passphrase already", async () => {
    const node = await readNodeId();
    const withEmpty = "export PULUMI_CONFIG_PASSPHRASE=";
    const useEmpty = "echo | npx pulumi stack change-secrets-provider passphrase";
    for (const prepare of [useEmpty, `${useEmpty} && rm .pulumi-state/passphrase`]) {
      await run(prepare);
      const remedy = await expectRefusal(`${withEmpty}; npx pulumi up --skip-preview`);
      await run(`${withEmpty}\n${remedy}\nnpx pulumi up --skip-preview`);
    }
    expect(await readNodeId()).toBe(node);
  });
});
