/** The program of docs/your-program.md with the installed package. Its files and commands are taken from that page. */
import { readFileSync } from "node:fs";
import { findFreePorts, findFreeSubnet } from "../../../../lib/checks/freePorts";
import { commandsIn } from "../../../support/manual/commandsIn";
import { engine } from "../../../support/lab/checkout";
import { REFUSED } from "../../../support/lab/spareBalancer";
import { underLoads } from "../../../support/traffic/load";
import { filesIn, UserProject } from "../../../support/projects/userProject";

const PAGE = "docs/your-program.md";
let port: number;
/** Replaces the page's names and port, which other sites on this machine may use. */
const adapt = (text: string) => text.replaceAll("shop", "e2e-own").replace("8080", String(port));

const user = new UserProject();
const run = (command: string) => user.run(command);
const listNodes = async () =>
  (await engine.listContainers({ filters: { name: ["^/e2e-own-s[0-9]+$"] } })).map(({ Id }) => Id);
const visit = async () => {
  const response = await fetch(`http://127.0.0.1:${port}/`);
  return Number(/^visit (\d+)$/m.exec(await response.text())?.[1]);
};

beforeAll(async () => {
  port = (await findFreePorts("e2e-own")).httpPort;
  user.installPulumi();
  user.write(filesIn(adapt(readFileSync(PAGE, "utf8"))));
  // The page's commands must set the passphrase themselves.
  const script = commandsIn(PAGE)
    .join("\n")
    .replace("git+URL", () => `"${user.pack()}"`)
    .replace("YOUR PASSPHRASE", user.env.PULUMI_CONFIG_PASSPHRASE!);
  await run(`unset PULUMI_CONFIG_PASSPHRASE\n${script}`);
});
afterAll(async () => {
  await run("pulumi destroy --yes --skip-preview");
  user.remove();
});

test("the package's commands find the site", async () => {
  expect(await run("npx scaling-lab status")).toMatch(/s2 +serving/);
});

test("the site serves data from its database, and the secret is not in a node's settings", async () => {
  const before = await visit();
  expect(await visit()).toBe(before + 1);
  const [node] = await listNodes();
  const secret = (await run("pulumi config get password")).trim();
  expect(secret).toHaveLength(32);
  expect(JSON.stringify(await engine.getContainer(node).inspect())).not.toContain(secret);
});

test("`replicas` scales the site, and a new version loses no request", async () => {
  const before = await listNodes();
  expect(before).toHaveLength(2);
  const visits = await visit();
  const [{ lost }] = await underLoads(
    [port],
    async () => {
      await run("pulumi config set replicas 3");
      const preview = await run("pulumi preview --diff");
      expect(preview).toMatch(/^ *\+ +server s3 /m);
      await run("pulumi up");
      expect(await listNodes()).toEqual(expect.arrayContaining(before));
      user.write({ "web/Dockerfile": `${user.read("web/Dockerfile")}ENV VERSION=2\n` });
      await run("pulumi up");
    },
    { expectedStatuses: { GET: 200, POST: 501 } },
  );
  expect(lost).toEqual([]);
  const after = await listNodes();
  expect(after).toHaveLength(3);
  expect(after.filter((id) => before.includes(id))).toEqual([]);
  expect(await visit()).toBeGreaterThan(visits);
});

test("after a manual build has taken over its image's tag, the database is replaced and keeps its data", async () => {
  const visits = await visit();
  await run("docker build --label manual=true --tag e2e-own-database database");
  await run("pulumi config set --secret password another-password && pulumi up");
  expect(await visit()).toBeGreaterThan(visits);
  await run("pulumi preview --expect-no-changes");
});

test("a broken version replaces nothing, and the message names the argument", async () => {
  const before = await listNodes();
  const text = user.read("index.ts");
  user.write({
    "index.ts": text.replace("port: 8000", "port: 8001, settings: { readyTimeout: 10 }"),
  });
  const update = run("pulumi up");
  await expect(update).rejects.toThrow("set the argument port to 8000");
  // The cause is in the arguments, so Pulumi must not quote the package's source.
  await expect(update).rejects.not.toThrow(/dynamic-scaling-lab\/\S+\.ts:\d+/);
  user.write({ "index.ts": text });
  expect(await listNodes()).toEqual(before);
  expect(await visit()).toBeGreaterThan(0);
});

test("custom rules with which no node is healthy are refused, and the site keeps serving", async () => {
  const text = user.read("index.ts");
  user.write({
    "rules.cfg": "backend\n  default-server ssl verify none\n",
    "index.ts": text.replace("port: 8000", '$&, settings: { haproxyLines: "rules.cfg" }'),
  });
  await expect(run("pulumi up")).rejects.toThrow(REFUSED);
  user.write({ "index.ts": text });
  expect(await visit()).toBeGreaterThan(0);
});

test("changing the subnet replaces the network and the nodes, but not the database", async () => {
  const database = await engine.getContainer("e2e-own-database").inspect();
  const visits = await visit();
  const subnet = await findFreeSubnet(engine, "e2e-own");
  user.write({
    "index.ts": user.read("index.ts").replace("port: 8000", `$&, subnet: "${subnet}"`),
  });
  expect(await run("pulumi up")).toContain("subnet: this update interrupts the site");
  expect(await visit()).toBeGreaterThan(visits);
  expect((await engine.getContainer("e2e-own-database").inspect()).Id).toBe(database.Id);
  await run("pulumi preview --expect-no-changes");
});
