/** The lab with plain `pulumi`, on the Docker provider that this machine has. No test may depend on the launcher. */
import { readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { findStateWriter } from "../../lib/plan/dockerProvider";
import type { RecordedResource } from "../../lib/plan/stackState";
import { findOfficialProvider } from "../../tools/setup/officialProvider";
import { engine, LabCheckout } from "../support/checkout";
import { expectAgreement } from "../support/cluster";
import { commandsIn } from "../support/commandsIn";
import { underLoad } from "../support/load";
import { identity, listRespondingNodes, names } from "../support/observe";

let lab: LabCheckout;
let firstOutput: string;

/** @returns the output @throws if the command fails */
async function run(command: string): Promise<string> {
  const { code, output } = await attempt(command);
  if (code !== 0) throw new Error(`${command} exited with ${code}:\n${output}`);
  return output;
}
const attempt = (command: string) =>
  lab.shell(`export PULUMI_SKIP_CONFIRMATIONS=true PULUMI_CONFIG_PASSPHRASE=\n${command}`);
const up = (options = "") => run(`pulumi up --skip-preview ${options}`);
const expectNoChanges = () => run("pulumi preview --expect-no-changes");
const imageName = (image: string) => `${lab.config.namePrefix}lab-${image}:${lab.stack}`;

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-plain");
  await lab.configure("centralLogs", "true");
  // A fresh clone has no stack, and a folder that all users can read.
  rmSync(join(lab.folder, ".pulumi-state"), { recursive: true });
  await lab.shell("mkdir -m 755 .pulumi-state");
  const readme = commandsIn("README.md");
  // Skips `npm install`, because the copy uses the packages of this checkout.
  const lines = readme.slice(readme.indexOf("npm install") + 1, readme.indexOf("pulumi up") + 1);
  expect(lines).toHaveLength(3);
  const script = lines.join("\n").replace(/ dev$/m, ` ${lab.stack}`);
  const { code, output } = await lab.shell(`export PULUMI_SKIP_CONFIRMATIONS=true\n${script}`);
  expect({ code, output }).toMatchObject({ code: 0 });
  firstOutput = output;
});
afterAll(() => lab.remove());

test("the README's commands deploy the lab, and only the owner can read the state", async () => {
  expect(await listRespondingNodes(lab, 2)).toEqual(names(2));
  expect(statSync(join(lab.folder, ".pulumi-state")).mode & 0o777).toBe(0o700);
});

test("the official provider manages the stack if it is installed; otherwise the fallback prints one notice", async () => {
  const { deployment } = JSON.parse(await run("pulumi stack export")) as {
    deployment: { resources: RecordedResource[] };
  };
  const isOfficial = findOfficialProvider() !== undefined;
  expect(findStateWriter(deployment.resources)).toBe(isOfficial ? "official" : "fallback");
  const countNotes = (output: string) =>
    output.split("Diagnostics:").at(-1)!.split("a fallback with").length - 1;
  expect(countNotes(firstOutput)).toBe(isOfficial ? 0 : 1);
  expect(countNotes(await up())).toBe(0);
});

test("a resource at the top level of index.ts survives both `pulumi` and `npx pulumi`, and has its outputs", async () => {
  const name = `${lab.stack}-mine`;
  const restore = lab.edit(
    "index.ts",
    "/** Pulumi calls this function",
    `import * as docker from "@pulumi/docker";
const mine = new docker.Network("mine", { name: "${name}" });
const container = new docker.Container("mine", {
  image: "debian:trixie-slim", command: ["sleep", "600"], networksAdvanced: [{ name: mine.name }],
});
mine.scope.apply((scope) => console.log("scope", scope));
container.hostname.apply((hostname) => console.log("hostname", hostname));
container.networkDatas.apply(([{ ipPrefixLength }]) => console.log("prefix " + ipPrefixLength));
$&`,
  );
  try {
    const output = await lab.up();
    for (const line of [/scope local/, /hostname [0-9a-f]{12}/, /prefix \d+/]) {
      expect(output).toMatch(line);
    }
    const { Id } = await engine.getNetwork(name).inspect();
    await run("pulumi up");
    await lab.succeed("up", "--yes", "--stack", lab.stack);
    expect((await engine.getNetwork(name).inspect()).Id).toBe(Id);
  } finally {
    restore();
    await up();
  }
});

test("an error names the TypeScript file and its line", async () => {
  const restore = lab.edit(
    "components/network.ts",
    "    this.id =",
    '    throw new Error("broken");\n$&',
  );
  const lines = readFileSync(join(lab.folder, "components/network.ts"), "utf8").split("\n");
  const line = lines.findIndex((text) => text.includes("broken")) + 1;
  const { output } = await attempt("pulumi preview").finally(restore);
  expect(output).toMatch(new RegExp(`broken\n.*components/network\\.ts:${line}:`));
});

test("a syntax error in a file that loads late stops the update before it removes a node", async () => {
  const s2 = await identity(lab, "s2");
  const restore = lab.edit("summary/outcome.ts", "export function", "export function function");
  await lab.configure("nodeCount", 1);
  const { code, output } = await attempt("pulumi up --skip-preview").finally(restore);
  await lab.configure("nodeCount", 2);
  expect(await identity(lab, "s2")).toEqual(s2);
  expect(output).toMatch(/summary\/outcome\.ts:\d+/);
  expect(code).not.toBe(0);
});

test("removed containers and images are recreated as previewed, and the next preview is empty", async () => {
  const kept = await identity(lab, "s1");
  for (let round = 0; round < 2; round++) {
    await lab.container("s2").remove({ force: true });
    await engine.getImage(imageName("webapp")).remove();
    const preview = await run("pulumi preview");
    expect(preview).toMatch(/Container +s2 +replace/);
    expect(preview).toContain("s2 is missing and will be recreated.");
    await up();
    expect(await listRespondingNodes(lab, 2)).toEqual(names(2));
    await expectNoChanges();
  }
  expect(await identity(lab, "s1")).toEqual(kept);
});

test("the image for `docker run` has the gossip key, but not in its history", async () => {
  const key = await run(`docker exec ${lab.config.namePrefix}s1 cat /etc/serf/key`);
  const image = imageName("webapp");
  expect(await run(`docker run --rm --entrypoint cat ${image} /etc/serf/key`)).toBe(key);
  expect(await run(`docker history --no-trunc ${image}`)).not.toContain(key);
});

test("stop-first restores the nodes after a broken version, and replaces them with a good one", async () => {
  await lab.configure("updateOrder", "stop-first");
  await lab.configure("rollingSteps", 2);
  const { Id } = await lab.container("s1").inspect();
  const { lost } = await underLoad(lab, async () => {
    const repair = lab.edit("images/webapp/rootfs/etc/s6/app/run", "\n", "\nexit 1\n");
    await lab.configure("readyTimeout", 10);
    const { code } = await attempt("pulumi up --skip-preview").finally(repair);
    expect(code).not.toBe(0);
    expect(await lab.container("s1").inspect()).toMatchObject({ Id, State: { Running: true } });
    await lab.configure("readyTimeout", 60);
    lab.edit("images/webapp/src/app.ts", /hello: "\w+"/, 'hello: "again"');
    await up();
  });
  expect(lost).toEqual([]);
  expect((await lab.container("s1").inspect()).Id).not.toBe(Id);
  expect(await expectAgreement(lab)).toEqual(names(2));
  expect((await lab.leftovers()).filter((name) => name.endsWith("-previous"))).toEqual([]);
  await expectNoChanges();
});

test("`--replace` builds the images without the cache, for security updates", async () => {
  const readLayers = async (name: string) => {
    const { Image } = await lab.container(name).inspect();
    return (await engine.getImage(Image).inspect()).RootFS.Layers!;
  };
  const before = await readLayers("s1");
  await up("--replace '**Image::*'");
  // The third layer installs Debian's packages.
  for (const name of ["s1", "ha"]) expect((await readLayers(name))[2]).not.toBe(before[2]);
  expect(await listRespondingNodes(lab, 2)).toEqual(names(2));
  await expectNoChanges();
});

test("a secret under the empty passphrase is refused, and the commands in the message fix it", async () => {
  await run("pulumi config set --secret statsPassword 'of a test'");
  const { code, output } = await attempt("pulumi up --skip-preview");
  expect(code).not.toBe(0);
  expect(output).toContain("statsPassword: got a secret under the empty passphrase");
  expect(output).not.toContain("of a test");
  const [, commands] = /with one: (npx .*\)")\./.exec(output)!;
  await run(`${commands.replace("npx ", "tools/pulumi/bin/")}\npulumi up --skip-preview`);
});

test("destroy also removes a container that the program declares in the lab's network", async () => {
  lab.edit("index.ts", "/** Pulumi calls", 'import { Container } from "@pulumi/docker";\n$&');
  lab.edit(
    "index.ts",
    "  const balancer =",
    `new Container("database", { image: "debian:trixie-slim", command: ["sleep", "600"], networksAdvanced: [{ name: network.name }] });\n$&`,
  );
  const passphrase = 'export PULUMI_CONFIG_PASSPHRASE="$(cat .pulumi-state/passphrase || true)"';
  await run(`${passphrase}\npulumi up --skip-preview\npulumi destroy --skip-preview`);
  // The collected logs stay.
  expect(await lab.leftovers()).toEqual([expect.stringContaining("heig-logs")]);
});
