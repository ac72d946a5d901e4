/** What index.ts declares, with a mocked Pulumi engine. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { GOSSIP_KEY, RUNNING, runProgram, type Registered } from "../../support/mocks/program";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { hashPassword } from "../../../lib/haproxy/statsPassword";
import { LAB, SWARM_LAB } from "../../support/data/labConfig";

type Run = Awaited<ReturnType<typeof runProgram>>;

const ORCHESTRATORS: [string, LabConfig][] = [
  ["one engine", LAB],
  ["a Swarm", SWARM_LAB],
];

/** What runs: containers, or services of a Swarm. */
const listRunning = ({ registered }: Run) =>
  registered.filter(({ type }) => /:(Container|SwarmService)$/.test(type));

/** Names of the containers, services, images and networks that are new or changed. */
const listChanged = (before: Run, after: Run) =>
  after.registered
    .filter(({ type }) => /:(Container|SwarmService|Image|Network)$/.test(type))
    .filter((resource) => !before.registered.some((other) => isDeepStrictEqual(resource, other)))
    .map(({ name }) => name);

test.each(ORCHESTRATORS)(
  "on %s, one more node adds one container and one line of haproxy.cfg",
  async (_, config) => {
    const two = await runProgram(config);
    const three = await runProgram({ ...config, nodeCount: 3 });
    expect(listChanged(two, three)).toEqual(["s3"]);
    const linesOf = ({ registered }: Run) =>
      (registered.find(({ name }) => name === "haproxy.cfg")!.inputs.text as string).split("\n");
    const added = linesOf(three).filter((line) => !linesOf(two).includes(line));
    expect(added).toEqual([expect.stringContaining("  server s3 ")]);
    expect(linesOf(three)).toHaveLength(linesOf(two).length + 1);
  },
);

test.each(ORCHESTRATORS)("on %s, centralLogs adds one collector", async (_, config) => {
  const list = async (settings: LabConfig) =>
    listRunning(await runProgram(settings)).map(({ name }) => name);
  const before = await list(config);
  const after = await list({ ...config, centralLogs: true });
  expect(after.filter((name) => !before.includes(name))).toEqual(["logs"]);
});

test("the balancer is replaced after all nodes", async () => {
  const order = (await runProgram(LAB)).registered.map(({ name }) => name);
  expect(order.indexOf("spare")).toBeLessThan(order.lastIndexOf("ha"));
});

test("every engine of a Swarm runs a balancer, which visitors of this engine reach", async () => {
  const services = listRunning(await runProgram(SWARM_LAB));
  const { spec } = services.find(({ name }) => name === "ha")!.inputs;
  const Ports = [80, 1936].map((TargetPort) => ({ TargetPort, PublishMode: "host" }));
  expect(spec).toMatchObject({ Mode: { Global: {} }, EndpointSpec: { Ports } });
});

test("a value of appEnv reaches the nodes of a Swarm unchanged", async () => {
  const appEnv = { DATABASE: "postgres://db/shop?sslmode=require&x==", SIGN: "=", EMPTY: "" };
  const services = listRunning(await runProgram({ ...SWARM_LAB, appEnv }));
  const { spec } = services.find(({ name }) => name === "s1")!.inputs;
  const { Env } = (spec as { TaskTemplate: { ContainerSpec: { Env: string[] } } }).TaskTemplate
    .ContainerSpec;
  expect(Env).toEqual(
    expect.arrayContaining(Object.entries(appEnv).map(([name, value]) => `${name}=${value}`)),
  );
});

/** Without the values that Pulumi encrypts and does not show. */
function withoutSecrets(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withoutSecrets);
  if ("4dabf18193072939515e22adb298388d" in value) return "secret";
  return Object.fromEntries(
    Object.entries(value).map(([key, part]) => [key, withoutSecrets(part)]),
  );
}

test.each(ORCHESTRATORS)(
  "on %s, passwords are only in secrets, no secret is in an environment, and no container has more rights",
  async (_, config) => {
    const statsPassword = "of the statistics";
    const appSecrets = { database: "of the database" };
    const sitePassword = config === LAB ? "of the visitors" : "";
    const run = await runProgram({ ...config, sitePassword, statsPassword, appSecrets });
    const passwords = [statsPassword, ...(sitePassword ? [sitePassword] : [])];
    const hashes = await Promise.all(
      passwords.map((password) => hashPassword(password, GOSSIP_KEY)),
    );
    const inputs = run.registered.find(({ name }) => name === "haproxy.cfg")?.inputs;
    if (sitePassword) expect(inputs).toHaveProperty("sitePasswordHash");
    const hidden = [...passwords, appSecrets.database, "no one knows", ...hashes];
    const shown = JSON.stringify(withoutSecrets(run));
    for (const text of hidden) {
      expect(shown).not.toContain(text);
      expect(shown).not.toContain(Buffer.from(text).toString("base64"));
    }
    for (const { inputs } of listRunning(run)) {
      const text = JSON.stringify(inputs);
      const [environment] = /"(envs|Env)":\[.*?\]/.exec(text)!;
      for (const secret of [...hidden, GOSSIP_KEY]) expect(environment).not.toContain(secret);
      expect(text).toMatch(/"(drops|CapabilityDrop)":\["ALL"\]/);
    }
  },
);

test("fewer nodes of the web service change nothing of another service", async () => {
  const folder = mkdtempSync(join(tmpdir(), "shop-"));
  const app = join(folder, "compose.yaml");
  writeFileSync(
    app,
    "services: { web: { image: web, ports: [80] }, api: { image: api, ports: [8000] } }",
  );
  const config = { ...LAB, app, appPort: 80, routes: { api: "/api" } };
  const before = await runProgram(config);
  const after = await runProgram(config, { ...RUNNING, site: { surplus: { s2: "x-s2" } } });
  const isNew = ({ inputs }: Registered) =>
    !before.registered.some((other) => isDeepStrictEqual(inputs, other.inputs));
  expect(after.registered.filter(isNew).map(({ name }) => name)).toEqual(["group1"]);
  rmSync(folder, { recursive: true });
});
