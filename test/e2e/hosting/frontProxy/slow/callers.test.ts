/** Visitors and other containers call the web service and an API while the site changes. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readLogs } from "../../../../../lib/engine/logs";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { underLoad } from "../../../../support/traffic/load";
import { eventually, get, identity, portOf } from "../../../../support/lab/observe";
import { buildServiceCommand, readScript } from "../../../../support/servers/perl";
import { scenario } from "../../../../support/jest/scenario";

const PROJECT = "e2e-callers-shop";
const SERVER = "perl /server.pl --no-term-handler";
/** Responds on port 8000 with its version, and on port 9000 with `metrics`. Starts slowly and ignores SIGTERM. */
const START = `sleep 2; ${SERVER} --port=9000 metrics & exec ${SERVER} {VERSION}`;

let lab: LabCheckout;
let folder: string;

type Name = "web" | "api";

/** Writes the files of a version. @param command what its containers run */
function write(service: Name, version: string, command = START): void {
  const dockerfile = `FROM debian:trixie-slim\nCOPY server.pl /\nENV VERSION=${version}\nCMD ["sh", "-c", "${command}"]\n`;
  writeFileSync(join(folder, service), dockerfile);
}

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-callers");
  folder = mkdtempSync(join(tmpdir(), "callers-"));
  writeFileSync(join(folder, "server.pl"), readScript("http.pl"));
  const serve = (service: Name) => {
    write(service, "v0");
    const build = { context: ".", dockerfile: service };
    return { build, expose: [8000, 9000], stop_grace_period: "2s" };
  };
  const other = { image: "debian:trixie-slim", stop_grace_period: "0s" };
  const call = (service: Name) => ({
    ...other,
    command: buildServiceCommand("caller.pl"),
    environment: { TO: service },
  });
  const services = {
    web: serve("web"),
    "web-caller": { ...call("web"), depends_on: ["web"] },
    api: { ...serve("api"), ports: [`${apiPort()}:8000`] },
    "api-caller": call("api"),
    worker: { ...other, command: "sleep infinity", depends_on: ["api"] },
  };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", "web");
  await lab.configure("readyTimeout", 20);
  await lab.configure("nodeCount", 1);
  await lab.up();
});
afterAll(async () => {
  await lab.remove(PROJECT);
  rmSync(folder, { recursive: true });
});

/** A host port that no node uses. */
const apiPort = () => portOf(lab, "nodePorts") + 19;
const readResponses = async (service: Name) =>
  (await readLogs(engine.getContainer(`${PROJECT}-${service}-caller-1`))).trim().split("\n");
const awaitResponse = (service: Name, version: string) =>
  eventually(async () => expect((await readResponses(service)).at(-1)).toBe(version));

/**
 * Deploys a good and a broken version, and restarts the balancer. Other containers must notice nothing, and visitors
 * only the restart.
 */
async function changeAll(service: Name, version: string): Promise<void> {
  const { length: before } = await readResponses(service);
  const node = service === "web" ? "s1" : "api.1";
  const { exchanges } = await underLoad(
    lab,
    async () => {
      write(service, version);
      await lab.up();
      await awaitResponse(service, version);
      const good = await identity(lab, node);
      write(service, "broken", "exit 1");
      const broken = await lab.pulumi("up", "--yes", "--skip-preview", "--stack", lab.stack);
      expect(broken).toMatchObject({ code: 1 });
      expect(await identity(lab, node)).toEqual(good);
      write(service, version);
    },
    {
      ...(service === "api" && { place: { host: "127.0.0.1", headers: { host: "api.test" } } }),
      rate: 10,
      expectedStatuses: { GET: 200, POST: 200 },
    },
  );
  expect(exchanges.filter(({ lost }) => lost)).toEqual([]);

  await lab.container("ha").restart();
  const { length } = await readResponses(service);
  await eventually(async () =>
    expect((await readResponses(service)).length).toBeGreaterThan(length + 20),
  );
  const responses = (await readResponses(service)).slice(before);
  expect(responses.filter((line) => !/^v\d+$/.test(line))).toEqual([]);
}

test("updates of the web service lose no request", () => changeAll("web", "v1"));

scenario("the API gets a route and loses it again", (test) => {
  test.step("adding a route interrupts calls to the API once, and later updates of the API lose no request", async () => {
    await awaitResponse("api", "v0");
    const { length } = await readResponses("api");
    const exported = await lab.succeed("stack", "export", "--show-secrets", "--stack", lab.stack);
    writeFileSync(join(folder, "older.json"), exported);
    await lab.succeed("config", "set", "--path", "routes.api", "api.test", "--stack", lab.stack);
    await lab.up();
    await awaitResponse("api", "v0");
    const responses = (await readResponses("api")).slice(length);
    const outcomes = responses.map((line) => (line === "v0" ? "." : "x")).join("");
    // At the start of the interruption, a call on an open connection can still succeed.
    expect(outcomes).not.toMatch(/x.*\.\..*x/);
    await changeAll("api", "v1");
  });

  test.step("after a state from before the route is restored, start loses no request to the API", async () => {
    const file = join(folder, "older.json");
    await lab.succeed("stack", "import", "--file", file, "--stack", lab.stack);
    const start = async () => expect(await lab.run("start")).toMatchObject({ code: 0 });
    const place = { host: "127.0.0.1", headers: { host: "api.test" } };
    const expectedStatuses = { GET: 200, POST: 200 };
    const { lost } = await underLoad(lab, start, { place, expectedStatuses, rate: 10 });
    expect(lost).toEqual([]);
  });

  test.step("after its route is removed, the API runs as before", async () => {
    await lab.succeed("config", "rm", "--path", "routes.api", "--stack", lab.stack);
    await lab.up();
    await awaitResponse("api", "v1");
    expect(await get(apiPort())).toEqual({ status: 200, body: "v1" });
    // The worker runs too.
    expect(await lab.run("status")).toMatchObject({ code: 0 });
  });
});

test("without a change, the preview is empty, also with --refresh", async () => {
  await lab.up();
  await lab.succeed("preview", "--refresh", "--expect-no-changes", "--stack", lab.stack);
});
