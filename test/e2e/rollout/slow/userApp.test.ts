/** Runs an unmodified program, httpbin with gunicorn, as your application. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { LabCheckout } from "../../../support/lab/checkout";
import { LIGHT_LOAD, underLoad } from "../../../support/traffic/load";
import {
  eventually,
  get,
  inContainer,
  names,
  portOf,
  runningServers,
} from "../../../support/lab/observe";

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3-httpbin gunicorn
USER nobody
CMD ["gunicorn", "--bind", "0.0.0.0:8080", "httpbin:app"]
`;
/** The statuses that httpbin returns for `/`. */
const expectedStatuses = { GET: 200, POST: 405 };
const SECRET = "a secret that nobody guesses";

let lab: LabCheckout;
let folder: string;
let firstOutputs: string[];
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "own-app-"));
  lab = await LabCheckout.create("e2e-app");
  writeDockerfile(`${DOCKERFILE}ENV VERSION=1\n`);
  await lab.configure("app", folder);
  await lab.configure("appPort", 8080);
  await lab.configureSecret("--path", "appSecrets.database", SECRET);
  await lab.configure("nodeCount", "2");
  firstOutputs = [await lab.succeed("preview", "--diff", "--stack", lab.stack), await lab.up()];
});
afterAll(async () => {
  await lab.remove();
  rmSync(folder, { recursive: true });
});

const writeDockerfile = (text: string) => writeFileSync(join(folder, "Dockerfile"), text);
const version = () => inContainer(lab, "s1", "printenv", "VERSION");

async function deploySecondVersion(): Promise<void> {
  writeDockerfile(`${DOCKERFILE}ENV VERSION=2\n`);
  await lab.scale(3);
}

test("runs on two nodes as a non-root user, and its secret appears in no output or state", async () => {
  const shown = [
    ...firstOutputs,
    await lab.succeed("stack", "export", "--stack", lab.stack),
    JSON.stringify(await lab.container("s1").inspect()),
    readFileSync(join(lab.folder, `Pulumi.${lab.stack}.yaml`), "utf8"),
  ];
  expect(Object.keys(await runningServers(lab))).toEqual(names(2));
  expect((await get(portOf(lab, "httpPort"))).status).toBe(200);
  expect(await inContainer(lab, "s1", "id", "-un")).toBe("nobody\n");
  expect(await inContainer(lab, "s1", "cat", "/run/secrets/database")).toBe(SECRET);
  expect(shown.filter((text) => text.includes(SECRET))).toEqual([]);
});

const faults: [string, () => Promise<unknown>][] = [
  [
    "a new version on one more node",
    async () => {
      expect(await version()).toBe("1\n");
      await deploySecondVersion();
      expect(await version()).toBe("2\n");
    },
  ],
  [
    "docker stop and start",
    async () => {
      await lab.container("s2").stop();
      await delay(500);
      await lab.container("s2").start();
    },
  ],
  [
    "docker kill and start",
    async () => {
      await lab.container("s1").kill();
      await delay(500);
      await lab.container("s1").start();
    },
  ],
];

test.each(faults)(
  "%s loses no request, except POSTs and partly sent responses on a node that Docker stops",
  async (what, cause) => {
    const result = await underLoad(
      lab,
      async () => {
        await cause();
        const serving = Object.keys(await runningServers(lab));
        await eventually(async () =>
          expect(Object.values(await runningServers(lab))).toEqual(serving.map(() => "UP L7OK")),
        );
      },
      { expectedStatuses },
    );
    // Without a Serf agent, even `docker stop` stops the application before the balancer knows.
    const lost = what.startsWith("docker") ? result.lostRetryable : result.lost;
    expect(lost).toEqual([]);
  },
);

test("with a health path that does not exist, up fails with an explanation, and the nodes continue to serve", async () => {
  await lab.configure("healthPath", "/status/404");
  await lab.configure("readyTimeout", "10");
  const fail = () =>
    expect(lab.up()).rejects.toThrow(/GET \/status\/404 returned 404.*; if the page has moved/);
  const { lost } = await underLoad(lab, fail, { ...LIGHT_LOAD, expectedStatuses });
  expect(lost).toEqual([]);
  await lab.configure("healthPath", "/status/200");
  await lab.configure("readyTimeout", "60");
});

test("npx scaling-lab rollback restores the previous version, and the next up keeps it", async () => {
  if ((await version()) === "1\n") await deploySecondVersion();
  expect(await lab.run("rollback", "--yes")).toMatchObject({ code: 0 });
  expect(await inContainer(lab, "s1", "printenv", "VERSION")).toBe("1\n");
  const preview = await lab.succeed("preview", "--expect-no-changes", "--stack", lab.stack);
  expect(preview).toContain("npx pulumi config rm rollback");
  await lab.succeed("config", "rm", "rollback", "--stack", lab.stack);
});

test("an application may crash and open another port before it serves", async () => {
  const start = `test -e /tmp/tried || { touch /tmp/tried; sleep 3; exit 1; }
    python3 -m http.server 9404 & sleep 12; exec gunicorn --bind 0.0.0.0:8080 httpbin:app`;
  const dockerfile = DOCKERFILE.replace(/CMD .*/, "");
  const command = `CMD ${JSON.stringify(["sh", "-c", start])}\n`;
  writeDockerfile(`${dockerfile}ENV VERSION=2\n${command}`);
  await lab.scale(1);
  expect((await get(portOf(lab, "httpPort"))).status).toBe(200);
});
