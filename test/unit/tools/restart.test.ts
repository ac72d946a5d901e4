import type { Service } from "../../../hosting/compose/model";
import type { Replica } from "../../../hosting/compose/replicas";
import { withRoles } from "../../../hosting/release/record";
import { parseStackExport } from "../../../lib/state/stackExport";
import { planServiceRestart } from "../../../tools/restart/plan";
import { formatChanges, formatChoices } from "../../../tools/rollback/formatVersions";

jest.mock("../../../lib/engine/connect", () => ({
  ...jest.requireActual<object>("../../../lib/engine/connect"),
  connectDocker: () => ({ getImage: () => ({ inspect: () => Promise.resolve(undefined) }) }),
}));

const restartsWith = (...names: string[]): Service => ({
  image: "tool",
  restart: "always",
  depends_on: Object.fromEntries(
    names.map((name) => [name, { condition: "service_started", required: true, restart: true }]),
  ),
});
const services: Record<string, Service> = {
  web: {
    image: "shop",
    depends_on: { migrate: { condition: "service_completed_successfully", required: true } },
  },
  api: restartsWith("pool"),
  report: restartsWith("db", "pool"),
  pool: restartsWith("db"),
  db: restartsWith(),
  proxy: restartsWith("api"),
  migrate: { ...restartsWith("db"), restart: "no" },
  seed: { image: "seed" },
};
const project = withRoles({ model: { name: "shop", services }, nodeServices: ["web", "api"] });
const seed = (isRunning: boolean) =>
  [{ service: "seed", Name: "/shop-seed-1", State: { Running: isRunning } }] as Replica[];

test.each([
  ["web", [], [""]],
  ["api", [], [".api"]],
  ["report", ["report"], []],
  ["db", ["db", "pool", "report"], [".api"]],
  ["seed", ["seed"], []],
])("restart %s restarts %j, and then the nodes of %j", (name, restarted, suffixes) => {
  expect(planServiceRestart(name, project, seed(true))).toEqual({ services: restarted, suffixes });
});

test.each([
  ["migrate", "It is a job"],
  ["seed", "may be a job. If it is none, run:\n  docker start shop-seed-1"],
  ["constructor", "expected one of: api, db, pool, proxy, report, web"],
])("restart %s is refused", (name, reason) => {
  expect(() => planServiceRestart(name, project, seed(false))).toThrow(reason);
});

test("a job is refused while it runs too", () => {
  const running = [{ service: "migrate", State: { Running: true } }] as Replica[];
  expect(() => planServiceRestart("migrate", project, running)).toThrow("It is a job");
});

test("an export with secrets has their values, and a user's key `plaintext` stays", () => {
  const secret = (value: unknown) => ({
    "4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270",
    plaintext: JSON.stringify(value),
  });
  const outputs = secret({ environment: { plaintext: "yes", KEY: secret("hush") } });
  const text = JSON.stringify({ deployment: { resources: [{ outputs }] } });
  expect(parseStackExport(text, { hasSecrets: true }).resources[0].outputs).toEqual({
    environment: { plaintext: "yes", KEY: "hush" },
  });
});

test("rollback names a version by its commit and subject within 80 columns, or else by its image", async () => {
  const id = (digit: string) => `sha256:${digit.repeat(64)}`;
  const commits = {
    [id("1")]: { hash: "abc1234", subject: "x".repeat(200), isDirty: true as const },
  };
  const changes = [{ service: "web", from: "2".repeat(12), to: id("1") }];
  const subject = `"${"x".repeat(60)}…"`;
  expect(await formatChanges(changes, commits)).toBe(
    `\n  web from 222222222222 to abc1234-dirty-1111\n  ${subject}`,
  );
  const choices = [{ changes }, { changes: [{ from: "", to: id("3") }] }];
  const list = await formatChoices(choices as never, new Set([id("3")]), commits);
  expect(list.split("\n").slice(1)).toEqual([
    `1  ${subject}`,
    "   web abc1234-dirty-1111",
    "2  333333333333 (removed)",
  ]);
});
