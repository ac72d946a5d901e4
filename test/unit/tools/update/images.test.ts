/** The decisions of `update`. test/e2e/tools/slow/unattended.test.ts runs it with a registry. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import type { RecordedServices } from "../../../../hosting/compose/stopped";
import type { ForwardPhase, Stage } from "../../../../rollout/resources/machine";
import { PHASES } from "../../../../rollout/resources/phases";
import { CanaryFailure, type StageState } from "../../../../rollout/resources/stage";
import { runStage } from "../../../../rollout/resources/run";
import { nameMark } from "../../../../rollout/imageMarks";
import type { LabContainer } from "../../../../lib/status/containers";
import { listHung } from "../../../../tools/update/hungNodes";
import {
  chooseWatched,
  planImageUpdate,
  listStoppedByOwner,
  selectServices,
} from "../../../../tools/update/plan";
import type { ImageUpdateFacts } from "../../../../tools/update/plan";
import { findFailedService } from "../../../../tools/update/verdict";
import { FakeSite, toNode } from "../../../support/mocks/fakeSite";
import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";
import {
  formatFailureCode,
  type CodedError,
  type FailureCode,
} from "../../../../lib/provider/failureCode";
import { NodeFailure } from "../../../../lib/haproxy/protocol/control";
import { formatHookFailure } from "../../../../lib/engine/lifecycle";
import { formatRestart, formatStarted } from "../../../../rollout/resources/health/restartLines";
import { createStepReporter } from "../../../../tools/stack/events";
import { isWorthLogging } from "../../../../tools/update/images";

jest.mock("../../../../lib/engine/poll", () => ({ poll: (read: () => unknown) => read() }));
afterEach(() => jest.restoreAllMocks());

const STARTED = { condition: "service_started", required: true };
const SITE = {
  project: "shop",
  folder: "/",
  web: "web",
  others: ["api"],
  ended: ["seed"],
  services: {
    web: {
      image: "shop:web",
      depends_on: { migrate: { ...STARTED, condition: "service_completed_successfully" } },
    },
    api: { image: "shop:api" },
    migrate: { image: "shop:web", depends_on: { db: STARTED } },
    seed: { image: "seed", depends_on: { db: STARTED } },
    db: { image: "db:17" },
    worker: { image: "shop:web" },
    pinned: { image: `cache:7@sha256:${"0".repeat(64)}` },
    imported: { image: "imported", pull_policy: "never" },
    built: { build: { context: "." } },
  },
} as RecordedServices;

describe("a service counts as stopped by its owner", () => {
  const container = (service: string, State: string, Status = "") => ({
    Labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": service },
    State,
    Status,
  });
  test.each([
    ["worker", "exited", "Exited (0)", true],
    ["worker", "exited", "Exited (137)", true],
    ["worker", "paused", "", true],
    ["worker", undefined, "", true],
    ["worker", "running", "", false],
    ["worker", "restarting", "", false],
    ["worker", "created", "", false],
    ["migrate", "exited", "Exited (1)", false],
    ["migrate", undefined, "", false],
    ["seed", "exited", "Exited (0)", false],
    ["web", undefined, "", false],
  ])("%s, %s %s: %s", (service, state, status, isStopped) => {
    const containers = state ? [container(service, state, status)] : [];
    expect(listStoppedByOwner(SITE, containers).includes(service)).toBe(isStopped);
  });
});

test.each([
  [[], ["web", "api", "migrate", "seed", "db", "worker"]],
  [["worker"], ["web", "api", "migrate", "seed", "db"]],
  // The worker needs no database, but it has the image of services that do.
  [["db"], ["api"]],
])("with the stopped services %j, these are checked for newer images: %j", (stopped, watched) => {
  const { images, notes } = chooseWatched(SITE, stopped);
  expect(Object.keys(images)).toEqual(watched);
  for (const name of stopped) expect(notes).toContain(`${name} is stopped, and stays as it is.`);
});

describe("after the pulls,", () => {
  /**
   * @param running the image id of each service's container
   * @param web the released and the deployed image id of the web nodes
   */
  function find(
    running: Record<string, string>,
    web: string[],
    overrides: Partial<ImageUpdateFacts> = {},
  ) {
    const containers = Object.entries(running).map(([service, ImageID]) => ({
      Labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": service },
      State: "running",
      ImageID,
    }));
    return planImageUpdate(SITE, {
      containers,
      digests: { "shop:web": ["web2"], "db:17": ["db2"], imported: ["imported2"] },
      nodes: [{ service: "web", image: "shop:web", released: web[0], deployed: web[1] }],
      refused: [],
      stopped: [],
      watched: ["web", "migrate", "worker", "db"],
      ...overrides,
    });
  }

  test("the services that run another image are newer", () => {
    const { newer } = find({ db: "db1", worker: "web2" }, ["web1", "web1"]);
    expect(newer).toEqual(["db", "web"]);
    expect(find({ db: "db2", web: "web1" }, ["web2", "web2"]).newer).toEqual([]);
  });

  test("an update that has not finished continues", () => {
    expect(find({}, ["web1", "web2"]).newer).toEqual(["web"]);
  });

  test("a worker is moved off a refused image, and a migration does not run again", () => {
    const situation = find({ migrate: "web3", worker: "web3" }, ["web2", "web3"], {
      refused: ["web3"],
    });
    expect(situation).toMatchObject({ newer: ["worker"], restored: ["web"] });
  });

  test("an image that this run has not pulled is not deployed", () => {
    const situation = find({ db: "db1", imported: "imported1" }, ["web1", "web1"], { watched: [] });
    expect(situation).toEqual({ newer: [], restored: [], untouchable: ["db", "imported"] });
  });
});

test.each([
  ["a new worker starts nothing else", { newer: ["worker"] }, ["worker"]],
  ["a migration precedes new nodes", { newer: ["web"] }, ["web", "migrate", "db"]],
  ["a new database runs no job again", { newer: ["db"] }, ["db", "web"]],
  ["restoring the serving image runs no migration", { restored: ["web"] }, ["web"]],
  [
    "untouchable services are left out",
    { newer: ["web"], untouchable: ["db"] },
    ["web", "migrate"],
  ],
])("%s", (_, situation, selected) => {
  const limit = selectServices(SITE, { newer: [], restored: [], untouchable: [], ...situation });
  expect(limit.selected).toEqual(selected);
});

test("each image name has a distinct mark, which is a valid tag", () => {
  const images = ["shop:web", "shop:api", "127.0.0.1:5000/shop", SITE.services.pinned.image!];
  const marks = images.map((image) =>
    nameMark({ namePrefix: "x-", stack: "dev" }, "refused", image),
  );
  expect(new Set(marks).size).toBe(images.length);
  for (const mark of marks) expect(mark).toMatch(/^x-lab-webapp:dev\.[\w.]{1,100}$/);
});

describe("an image is refused", () => {
  const toEvent = (code: FailureCode, step = "group1") => {
    const message = formatFailureCode(code);
    const diagnosticEvent = { severity: "debug", message, urn: `lab:index:RollingStep::${step}` };
    return { diagnosticEvent } as EngineEvent;
  };

  /** The code of a real rollout in which one phase fails. */
  async function fail(stage: Stage, phase: ForwardPhase, cause: Error, isOldBroken = false) {
    const surge = stage === "start-first" ? ["spare1"] : ["s1"];
    const site = new FakeSite(surge);
    site.add("s1", "previous");
    site.containers.get("s1")!.isBroken = isOldBroken;
    const rollout: StageState = {
      stage,
      successors: surge.map(toNode),
      ids: {},
      leaving: ["s1"],
      sparesBefore: [],
      before: { declared: [toNode("s1")], serving: site.serving },
      previousHealth: { path: "/", status: "200" },
    };
    jest.spyOn(PHASES, phase).mockRejectedValue(cause);
    const run = runStage(rollout, site.connect, new AbortController().signal);
    return ((await run.catch((error: Error) => error)) as CodedError).code;
  }

  test.each<[Stage, ForwardPhase, Error, boolean]>([
    ["start-first", "surge", new Error('exec: "perl": executable file not found in $PATH'), true],
    [
      "start-first",
      "surge",
      new Error(formatHookFailure("post_start", "spare1", "exit code 1")),
      true,
    ],
    ["start-first", "surge", new Error("no space left on device"), false],
    ["start-first", "surge", new Error("context deadline exceeded"), false],
    ["start-first", "canary", new CanaryFailure("the canary check failed: 50 % failed"), true],
    ["start-first", "canary", new Error("HAProxy keeps restarting during the canary check"), false],
    ["start-first", "drain", new NodeFailure("spare1 stopped passing the health check"), true],
    ["start-first", "drain", new Error("ha was removed"), false],
    ["stop-first", "drain", new Error("ha was removed"), false],
    ["stop-first", "park", new Error("the engine is busy"), false],
    ["stop-first", "canary", new NodeFailure("s1 keeps crashing: exitcode 1"), true],
    ["stop-first", "verify", new NodeFailure("not serving at the deadline: s1"), true],
    ["stop-first", "verify", new Error("ha was removed"), false],
  ])("%s, %s, %s: %s", async (stage, phase, cause, isRefused) => {
    const event = toEvent(await fail(stage, phase, cause));
    expect(findFailedService(event, "web")).toBe(isRefused ? "web" : undefined);
  });

  test("only for the service whose first group has failed", async () => {
    const code = await fail("start-first", "canary", new NodeFailure("not serving"));
    expect(findFailedService(toEvent(code, "group1.api"), "web")).toBe("api");
    expect(findFailedService(toEvent(code, "group2"), "web")).toBeUndefined();
  });

  test("not because of the text of an error", () => {
    const event = toEvent("version-failed");
    event.diagnosticEvent!.severity = "error";
    expect(findFailedService(event, "web")).toBeUndefined();
  });

  test("only if the previous version serves", async () => {
    const code = await fail("start-first", "canary", new NodeFailure("not serving"), true);
    expect(findFailedService(toEvent(code), "web")).toBeUndefined();
  });
});

test.each([
  ["s1", "running", "DOWN", [], true],
  ["s1", "restarting", "DOWN 1/2", ["worker"], true],
  ["s1", "running", "UP", [], false],
  ["s1", "running", "MAINT", [], false],
  ["s1", "exited", "DOWN", [], false],
  ["s1", "paused", "DOWN", [], false],
  ["s1", "running", "DOWN", ["db"], false],
  ["api.1", "running", "DOWN", ["db"], true],
  ["manual", "running", "DOWN", [], false],
])(
  "%s, %s and %s with the stopped services %j, hangs: %s",
  (name, state, status, stopped, hangs) => {
    const cluster = {
      declared: ["s1", "api.1"].map(toNode),
      servers: [{ name, status, check: "L7STS" } as ServerStatus],
    };
    const hung = listHung([{ name, state } as LabContainer], cluster, { site: SITE, stopped });
    expect(hung.length > 0).toBe(hangs);
  },
);

test.each([
  { check: "L7TOUT", unchangedFor: 28, sessions: 0, hangs: false },
  { check: "L4TOUT", unchangedFor: 28, sessions: 0, hangs: false },
  { check: "L7TOUT", unchangedFor: 900, sessions: 4, hangs: false },
  { check: "L7TOUT", unchangedFor: 900, sessions: 0, hangs: true },
])(
  "$check for $unchangedFor s with $sessions open requests, hangs: $hangs",
  ({ hangs, ...server }) => {
    const servers = [{ name: "s1", status: "DOWN", ...server } as unknown as ServerStatus];
    const cluster = { declared: [toNode("s1")], servers, serverTimeoutMs: 600_000 };
    const hung = listHung([{ name: "s1", state: "running" } as LabContainer], cluster);
    expect(hung.length > 0).toBe(hangs);
  },
);

test.each([
  { severity: "info", message: formatStarted("ha", "exited"), isLogged: true },
  { severity: "info", message: formatRestart("s1"), isLogged: true },
  { severity: "warning", message: "the drain has cut 2 requests", isLogged: true },
  { severity: "info", message: "s1 serves", isLogged: false },
])("the $severity '$message' is in the log: $isLogged", ({ isLogged, ...diagnostic }) => {
  const lines: string[] = [];
  const diagnosticEvent = { ...diagnostic, urn: "lab:index:RollingStep::group1" };
  createStepReporter((line) => lines.push(line))({ diagnosticEvent } as EngineEvent);
  expect(lines.map(isWorthLogging)).toEqual([isLogged]);
});
