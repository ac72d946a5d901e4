/** Injects each failure into each phase of each stage. A healthy node must still serve, and the error must name it. */
import { NodeFailure } from "../../../../lib/haproxy/protocol/control";
import { CrashLoop } from "../../../../rollout/resources/health/crashLimit";
import {
  isExclusiveMigration,
  isForPulumi,
  isMigration,
  isRecovery,
  listPhases,
  nextPhase,
  type ForwardPhase,
  type Phase,
  type Stage,
} from "../../../../rollout/resources/machine";
import { PHASES } from "../../../../rollout/resources/phases";
import { CanaryFailure, type StageState } from "../../../../rollout/resources/stage";
import { runStage } from "../../../../rollout/resources/run";
import { FakeSite, toNode, type FakeContainer } from "../../../support/mocks/fakeSite";

jest.mock("../../../../lib/engine/poll", () => ({ poll: (look: () => unknown) => look() }));
afterEach(() => jest.restoreAllMocks());

interface Start {
  stage: Stage;
  /** The nodes in the balancer. */
  serving: Record<string, FakeContainer["version"]>;
  /** Replaced nodes that are not in the balancer yet. */
  replaced?: string[];
  surge?: string[];
  leaving: string[];
  isAdopted?: boolean;
}

const STARTS: Record<string, Start> = {
  "start-first": {
    stage: "start-first",
    serving: { s1: "previous", s2: "previous" },
    surge: ["spare1", "spare2"],
    leaving: ["s1", "s2"],
  },
  "start-first with one node": {
    stage: "start-first",
    serving: { s1: "previous" },
    surge: ["spare1"],
    leaving: ["s1"],
  },
  "stop-first": {
    stage: "stop-first",
    serving: { s1: "previous" },
    surge: ["s1"],
    leaving: ["s1"],
  },
  "stop-first with Docker Compose": {
    stage: "stop-first",
    serving: { s1: "previous" },
    surge: ["s1"],
    leaving: ["s1"],
    isAdopted: true,
  },
  "next group": {
    stage: "next group",
    serving: { spare1: "new", s2: "previous" },
    replaced: ["s1"],
    leaving: ["s2"],
  },
  "last stage": {
    stage: "last stage",
    serving: { spare1: "new" },
    replaced: ["s1"],
    leaving: ["spare1"],
  },
  migration: { stage: "migration", serving: {}, replaced: ["s1", "s2"], leaving: [] },
  "stop originals": { stage: "stop originals", serving: {}, surge: ["s1"], leaving: [] },
  "stop-first migration": {
    stage: "stop-first migration",
    serving: {},
    replaced: ["s1"],
    leaving: [],
  },
};

function setUp({ isAdopted, leaving, replaced = [], serving, stage, surge }: Start) {
  const site = new FakeSite(surge);
  for (const [name, version] of Object.entries(serving)) site.add(name, version);
  site.isOriginalRunning = stage === "migration" || stage === "stop originals";
  const names = Object.keys(serving);
  const rollout: StageState = {
    stage,
    successors: (surge ?? replaced).map(toNode),
    ids: Object.fromEntries(replaced.map((name) => [name, site.add(name, "new", false)])),
    leaving,
    sparesBefore: names.filter((name) => name.startsWith("spare")),
    before: { declared: names.map(toNode), serving: names },
    previousHealth: { path: "/", status: "200" },
    isAdopted,
    ...(isMigration(stage) && { originals: ["shop-web-1"] }),
  };
  return { site, rollout, interruption: new AbortController() };
}

type Scenario = ReturnType<typeof setUp>;

const damage = (
  site: FakeSite,
  isVictim: (container: FakeContainer, name: string) => boolean,
  change: Partial<FakeContainer>,
) => {
  for (const [name, container] of site.containers) {
    if (isVictim(container, name)) Object.assign(container, change);
  }
};

/** What can go wrong in a phase. @param work runs the real phase */
const FAILURES: Record<string, (scenario: Scenario, work: () => Promise<void>) => Promise<void>> = {
  "an error at its start": () => Promise.reject(new Error("the engine is busy")),
  async "an error at its end"(_, work) {
    await work();
    throw new Error("the engine is busy");
  },
  async "Ctrl-C"({ interruption }, work) {
    await work();
    interruption.abort(new Error("cancelled"));
    throw new Error("cancelled");
  },
  async "the successors break"({ rollout, site }, work) {
    await work();
    damage(site, ({ id }) => Object.values(rollout.ids).includes(id), { isBroken: true });
    throw new Error("they do not serve");
  },
  async "all containers are killed"({ site }, work) {
    await work();
    damage(site, () => true, { isRunning: false });
    throw new Error("they have stopped");
  },
};

function inject(scenario: Scenario, phase: Phase, failure: (typeof FAILURES)[string]): void {
  const work = PHASES[phase as ForwardPhase];
  jest
    .spyOn(PHASES, phase as ForwardPhase)
    .mockImplementation((...args) => failure(scenario, () => work(...args)));
}

const run = ({ interruption, rollout, site }: Scenario) =>
  runStage(rollout, site.connect, interruption.signal);

/** Also runs the phases after Pulumi's, of which only a migration has any. */
async function runToEnd(scenario: Scenario): Promise<void> {
  const { interruption, rollout, site } = scenario;
  const resume = await run(scenario);
  if (!listPhases(rollout.stage).includes("publish")) return;
  for (const { name } of rollout.successors) site.declared.add(name);
  await resume!("success", undefined, interruption.signal);
}

const messageOf = (running: Promise<unknown>) =>
  running.then(
    () => "no error",
    ({ message }: Error) => message,
  );

function expectTrueReport(message: string, site: FakeSite): void {
  const [, report = ""] = /Serving now: (.*)\.$/m.exec(message) ?? [];
  const claims = [...report.matchAll(/([^;(]+) \((.*?)\)/g)].flatMap(([, names, version]) =>
    names.split(",").map((name) => `${name.trim()}: ${version}`),
  );
  const truth = site.serving.map(
    (name) => `${name}: ${site.containers.get(name)!.version} version`,
  );
  if (site.isOriginalRunning) truth.push("shop-web-1: started by Docker Compose");
  expect(claims.sort()).toEqual(truth.sort());
  expect(/No node serves\.|The site is down/.test(message)).toBe(truth.length === 0);
}

const isServing = (site: FakeSite) => site.serving.length > 0 || site.isOriginalRunning;

describe.each(Object.entries(STARTS))("%s", (_name, start) => {
  const forward = listPhases(start.stage).filter(
    (phase) => !isRecovery(phase) && !isForPulumi(phase),
  );
  const cases = forward.flatMap((phase) =>
    Object.keys(FAILURES).map((failure) => [phase, failure] as const),
  );

  /** Once the last container of the previous version is gone, the rollout has nothing left to restore. */
  const isUnrecoverable = (phase: Phase, failure: string) => {
    if (phase === "clean up") return /break|killed/.test(failure);
    return phase === "commit" && start.isAdopted === true && /break/.test(failure);
  };

  test.each(cases)("%s: %s", async (phase, failure) => {
    const scenario = setUp(start);
    inject(scenario, phase, FAILURES[failure]);
    const message = await messageOf(runToEnd(scenario));
    expect(message).toContain(`The rollout stopped in the phase "${phase}".`);
    expectTrueReport(message, scenario.site);
    expect(isServing(scenario.site)).toBe(!isUnrecoverable(phase, failure));
    if (!message.includes("No node was replaced.")) return;
    expect(
      [...scenario.site.containers].map(([name, { version }]) => [name, version]).sort(),
    ).toEqual(Object.entries(start.serving));
    expect(scenario.site.serving.sort()).toEqual(Object.keys(start.serving));
  });

  const recoveries = listPhases(start.stage).filter(isRecovery);
  test.each(forward.flatMap((phase) => recoveries.map((recovery) => [phase, recovery])))(
    "%s fails, and then %s: the message is still true",
    async (phase, recovery) => {
      const scenario = setUp(start);
      inject(scenario, phase, FAILURES["an error at its end"]);
      inject(scenario, recovery, FAILURES["an error at its start"]);
      expectTrueReport(await messageOf(runToEnd(scenario)), scenario.site);
    },
  );

  test("if Pulumi exits during its own phase, a node serves", async () => {
    const scenario = setUp(start);
    const resume = await run(scenario);
    expect(resume === undefined).toBe(start.stage === "last stage");
    if (resume) expectTrueReport(await messageOf(resume("interruption")), scenario.site);
    expect(isServing(scenario.site)).toBe(true);
  });

  test("every path through the table terminates, and only a path without failures succeeds", () => {
    const walk = (phase: Phase, path: Phase[], hasFailed: boolean): void => {
      expect(path).not.toContain(phase);
      for (const outcome of ["success", "failure", "interruption"] as const) {
        const hasAnyFailure = hasFailed || outcome !== "success";
        const next = nextPhase(start.stage, phase, outcome);
        const expected = hasAnyFailure ? "failed" : "done";
        if (next === "done" || next === "failed") expect(next).toBe(expected);
        else walk(next, [...path, phase], hasAnyFailure);
      }
    };
    walk(listPhases(start.stage)[0], [], false);
  });
});

describe.each(["start-first", "start-first with one node", "next group", "last stage"])(
  "%s",
  (name) => {
    const phases = listPhases(STARTS[name].stage).filter(
      (phase) => !isRecovery(phase) && !isForPulumi(phase),
    );
    test.each(phases)("a node serves at every moment, also if %s fails", async (phase) => {
      const scenario = setUp(STARTS[name]);
      const moments: boolean[] = [];
      scenario.site.onChange = () => moments.push(isServing(scenario.site));
      inject(scenario, phase, FAILURES["an error at its end"]);
      await messageOf(run(scenario));
      expect(moments).not.toContain(false);
    });
  },
);

describe.each(Object.values(STARTS).filter(({ stage }) => isExclusiveMigration(stage)))(
  "$stage",
  (start) => {
    const phases = listPhases(start.stage).filter((phase) => !isRecovery(phase));
    test.each(phases)("no node runs beside the original container if %s fails", async (phase) => {
      const scenario = setUp(start);
      const { site } = scenario;
      const overlaps: boolean[] = [];
      site.onChange = () => overlaps.push(site.isOriginalRunning && site.containers.size > 0);
      if (isForPulumi(phase)) {
        const resume = await run(scenario);
        site.add("s1", "new", false);
        await messageOf(resume!("interruption"));
      } else {
        inject(scenario, phase, FAILURES["an error at its end"]);
        await messageOf(runToEnd(scenario));
      }
      expect(overlaps).not.toContain(true);
      expect([site.isOriginalRunning, site.containers.size]).toEqual([true, 0]);
    });
  },
);

test("if the old nodes break during the drain, a failure keeps the spare nodes", async () => {
  const scenario = setUp(STARTS["start-first"]);
  inject(scenario, "drain", async ({ site }, work) => {
    await work();
    damage(site, (_, name) => name !== "spare2", { isBroken: true });
    throw new Error("spare1 has stopped");
  });
  expect(await messageOf(run(scenario))).toMatch(
    /"restore" failed too: none of s1, s2 serves.*\n.* spare2 \(new version\)\./,
  );
});

test("the clients of withdrawn nodes do not move to a node that has just stopped", async () => {
  const scenario = setUp(STARTS["start-first"]);
  inject(scenario, "canary", FAILURES["an error at its end"]);
  const { withdraw } = PHASES;
  jest.spyOn(PHASES, "withdraw").mockImplementation((...args) => {
    damage(scenario.site, (_, name) => name === "s1", { isRunning: false });
    return withdraw(...args);
  });
  await messageOf(run(scenario));
  expect(scenario.site.successors).toEqual(["s2"]);
});

test("stop-first drains a node that the balancer admits just after the update was interrupted", async () => {
  const scenario = setUp(STARTS["stop-first"]);
  const { interruption, site } = scenario;
  inject(scenario, "canary", async () => {
    interruption.abort(new Error("cancelled"));
    // The node becomes healthy after the recovery has first looked at the balancer.
    site.onChange = jest.fn().mockImplementationOnce(() => site.declared.add("s1"));
    throw new Error("cancelled");
  });
  let declaredAtRemoval: string[] | undefined;
  inject(scenario, "unpark", (_, work) => {
    declaredAtRemoval = [...site.declared];
    return work();
  });
  await messageOf(run(scenario));
  expect(declaredAtRemoval).toEqual([]);
});

test("a spare node of an interrupted update serves again if the next version fails", async () => {
  const scenario = setUp({ ...STARTS["start-first"], serving: { spare3: "new" } });
  inject(scenario, "drain", FAILURES["the successors break"]);
  expect(await messageOf(run(scenario))).toContain(
    "Serving now: spare3 (version of an interrupted update).",
  );
});

test.each([
  [new CanaryFailure("the canary check failed"), "compareSeconds 0 .*\\n.*rm compareSeconds"],
  [new NodeFailure("spare1 does not serve"), "updateOrder stop-first\\n.*takes the site down.*"],
])("after %s, the message names %s", async (error, command) => {
  const scenario = setUp(STARTS["start-first"]);
  inject(scenario, "canary", () => Promise.reject(error));
  expect(await messageOf(run(scenario))).toMatch(
    new RegExp(`^${error.message}\n[^]*npx pulumi config set ${command}$`),
  );
});

describe("the last hint of a failed rollback", () => {
  const { port } = toNode("s1");
  const remedy = `restore port ${port} in the compose file, and repeat the command`;

  test.each([
    ["start-first", 8080, "s1 keeps crashing", `If it now gets port 8080, ${remedy}.`],
    ["stop-first", 8080, "s1 keeps crashing", `If it now gets port 8080, ${remedy}.`],
    ["start-first", 8080, `s1 listens on port 8080; ${remedy}`, "No node was replaced."],
    ["start-first", undefined, `s1 listens on port 8080; ${remedy}`, "No node was replaced."],
    ["start-first", undefined, "s1 keeps crashing", "until it is rejected."],
  ])("with %s and the current port %s, after: %s", async (order, otherPort, error, end) => {
    const scenario = setUp(STARTS[order]);
    scenario.rollout.currentPort = { source: "the compose file", otherPort };
    inject(scenario, "canary", () => Promise.reject(new NodeFailure(error)));
    const message = await messageOf(run(scenario));
    expect(message.slice(-end.length)).toBe(end);
  });
});

test("after a fault of the balancer, the message does not advise stop-first", async () => {
  const scenario = setUp(STARTS["start-first"]);
  inject(scenario, "canary", () => Promise.reject(new Error("HAProxy keeps restarting")));
  expect(await messageOf(run(scenario))).toMatch(/No node was replaced\.$/);
});

test("a migration restores the original container, although the balancer has not noticed yet that the nodes are dead", async () => {
  const { interruption, rollout, site } = setUp(STARTS.migration);
  const resume = await runStage(rollout, site.connect, interruption.signal);
  site.declared.add("s1");
  damage(site, () => true, { isRunning: false });
  await expect(resume!("failure", new Error("s2 does not run"))).rejects.toThrow(
    "Serving now: shop-web-1 (started by Docker Compose).",
  );
});

test.each(["an error at its start", "Ctrl-C"])(
  "after %s of the check through the proxy, the original container returns, although the nodes serve",
  async (failure) => {
    const scenario = setUp(STARTS.migration);
    inject(scenario, "confirm", FAILURES[failure]);
    const message = await messageOf(runToEnd(scenario));
    expect(scenario.site.isOriginalRunning).toBe(true);
    expect(message.includes("To switch without this check")).toBe(failure !== "Ctrl-C");
  },
);

describe("if the previous version does not work after stop-first", () => {
  function reject(error: Error, breakPrevious: (site: FakeSite) => unknown) {
    const scenario = setUp(STARTS["stop-first"]);
    inject(scenario, "canary", async ({ site }) => {
      breakPrevious(site);
      throw error;
    });
    return messageOf(run(scenario));
  }

  test.each([
    [
      new CanaryFailure("404"),
      "after all: npx pulumi config set compareSeconds 0 && npx pulumi up",
    ],
    [new NodeFailure("crash"), "after all, fix its error above, and run: npx pulumi up"],
  ])(
    "the message after %s has its log, the possible causes and a command",
    async (error, command) => {
      const message = await reject(error, (site) => (site.parked.get("s1")!.isBroken = true));
      expect(message).toMatch(
        /The site is down: .* does not start[^]*log of s1 previous\n.*migrated.*source code/,
      );
      expect(message).toContain(command);
      expect(message).not.toContain("No node was replaced");
    },
  );

  test("an outage from before the update is not blamed on the release alone", async () => {
    const scenario = setUp(STARTS["stop-first"]);
    scenario.rollout.before.failing = ["s1"];
    scenario.site.failing.push("s1");
    inject(scenario, "canary", FAILURES["the successors break"]);
    expect(await messageOf(run(scenario))).toMatch(/already failing.* the database is down/);
  });

  test("a node that only returns errors is not reported as serving", async () => {
    const message = await reject(new NodeFailure("crash"), (site) => site.failing.push("s1"));
    expect(message).toContain("The site is down: the previous version fails its health check.");
    expect(message).not.toContain("Serving now");
  });
});

test.each([
  ["start-first", true, /spare nodes ran with the previous haproxy.cfg, .* of a.cfg.\nIf .* alone/],
  ["stop-first", false, /new nodes ran with the previous haproxy.cfg, .* of a.cfg.\nNo node/],
])("%s names a pending edit, and advises it alone: %s", async (start, canBeRefused, expected) => {
  const scenario = setUp(STARTS[start]);
  scenario.rollout.pendingEdit = { files: ["a.cfg"], canBeRefused };
  inject(scenario, "canary", () => Promise.reject(new CanaryFailure("the canary check failed")));
  expect(await messageOf(run(scenario))).toMatch(expected);
});

test("a rejection does not say that the previous version serves if it has lost a part", async () => {
  const scenario = setUp(STARTS["start-first"]);
  scenario.rollout.outages = ["the route of api returns 503"];
  inject(scenario, "canary", () => Promise.reject(new CanaryFailure("the canary check failed")));
  const message = await messageOf(run(scenario));
  expect(message).toContain("The previous version is incomplete: the route of api returns 503.");
  expect(message).not.toContain("Serving now");
});

test("a pending edit is not blamed for a crash, and not advised alone while no node serves", async () => {
  const fail = (serving: Start["serving"], error: Error) => {
    const scenario = setUp({ ...STARTS["start-first"], serving });
    scenario.rollout.pendingEdit = { files: ["a.cfg"], canBeRefused: true };
    inject(scenario, "canary", () => Promise.reject(error));
    return messageOf(run(scenario));
  };
  expect(await fail({ s1: "previous" }, new CrashLoop("spare1", "crashes"))).not.toContain("a.cfg");
  const message = await fail({}, new NodeFailure("spare1 does not serve"));
  expect(message).toContain("a.cfg");
  expect(message).not.toContain("alone");
});
