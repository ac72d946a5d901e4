/** The model of a site while an update works on it. */
import type { ClusterView } from "../../../../lib/haproxy/protocol/control";
import type { NodeWork, UpdateReport } from "../../../../lib/haproxy/protocol/update";
import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";
import type { LabContainer } from "../../../../lib/status/containers";
import { assessUpdate } from "../../../../lib/status/update";
import { buildSiteModel, type Observation } from "../../../../tools/site/siteModel";
import { formatHeadline, isReady } from "../../../../tools/site/story";
import { tellUpdate } from "../../../../tools/site/updateStory";
import { buildReport } from "../../../support/data/updateReport";

interface Part {
  /** Null if there is none. */
  container?: Partial<LabContainer> | null;
  /** Null if the balancer does not have the node. */
  server?: Partial<ServerStatus> | null;
}

/** A site whose parts serve, apart from the given differences. */
function buildModel(
  parts: Record<string, Part>,
  report?: Partial<UpdateReport>,
  others: Partial<Observation> = {},
) {
  const entries = Object.entries<Part>({ ha: {}, ...parts });
  const containers = entries.flatMap(([name, { container }]): LabContainer[] => {
    if (container === null) return [];
    const isSpare = name.startsWith("spare");
    const common = {
      id: name,
      name,
      containerName: name,
      address: "10.0.0.1",
      image: "abc",
      isSpare,
    };
    const role = name === "ha" ? "balancer" : "backend";
    return [
      {
        ...common,
        role,
        origin: isSpare ? "hand" : "pulumi",
        state: "running",
        status: "Up 1 hour",
        ...container,
      },
    ];
  });
  const servers = entries.flatMap(([name, { server }]): ServerStatus[] => {
    const healthy = {
      address: "10.0.0.1",
      port: 80,
      status: "UP",
      check: "L7OK",
      checking: false,
      unchangedFor: 0,
    };
    return server === null || name === "ha" ? [] : [{ name, ...healthy, ...server }];
  });
  const declared = servers.map((server) => ({ ...server, hasAgent: false }));
  const cluster: ClusterView = { declared, members: [], nodes: servers, file: servers, servers };
  const update = assessUpdate(report && buildReport(report), others);
  return buildSiteModel({
    stack: "dev",
    relays: [],
    containers,
    cluster,
    update,
    ...others,
  } as Observation);
}

const rollout = {
  rollout: { service: "", order: "start-first" },
  outdated: { "": ["s1", "s2"] },
} satisfies Partial<UpdateReport>;
const DOWN = { status: "DOWN", check: "L4CON" };
const DRAINED = { status: "DRAIN", isDrainedByRollout: true };
const NEW = { id: "new" };

test.each<[string, NodeWork | undefined, Part, string]>([
  ["drained by the rollout", "replacing", { server: DRAINED }, "leaving"],
  [
    "stopped for its replacement",
    "replacing",
    { container: { state: "exited" }, server: null },
    "leaving",
  ],
  ["between two containers", "replacing", { container: null, server: null }, "starting"],
  ["in its new container", "replacing", { container: NEW, server: null }, "starting"],
  ["slow to start", "starting", { container: NEW, server: DOWN }, "starting"],
  ["added in maintenance", "starting", { container: NEW, server: { status: "MAINT" } }, "starting"],
  ["in the canary check", "starting", { container: NEW, server: DRAINED }, "canary"],
  ["without the old health check", undefined, { server: { status: "no check" } }, "serving"],
  ["restored", "restoring", { container: { state: "exited" } }, "starting"],
])("a node that is %s is no problem", (_, work, s1, state) => {
  const model = buildModel({ s1, s2: {} }, { ...rollout, work: work ? { s1: work } : {} });
  expect([model.nodes[0].state, model.problems]).toEqual([state, []]);
  expect(formatHeadline(model)).toMatch(/ of 2 nodes serve$/);
  expect(isReady(model)).toBe(true);
});

test.each<[string, NodeWork | undefined, Part, string]>([
  ["drained with the admin CLI", undefined, { server: { status: "DRAIN" } }, "is in maintenance"],
  [
    "drained with the admin CLI just before its turn",
    "replacing",
    { server: { status: "DRAIN" } },
    "is in maintenance",
  ],
  ["killed", undefined, { container: { state: "exited" } }, "is stopped"],
  [
    "killed after its replacement",
    "starting",
    { container: { ...NEW, state: "exited" } },
    "is stopped",
  ],
  ["removed", undefined, { container: null }, "is missing"],
  ["hanging", undefined, { server: DOWN }, "is failing"],
])("a node that is %s is a problem, but no reason for a second update", (_, work, s1, text) => {
  const model = buildModel({ s1, s2: {} }, { ...rollout, work: work ? { s1: work } : {} });
  expect(model.problems).toMatchObject([{ text: expect.stringContaining(`s1 ${text}`) as string }]);
  expect(JSON.stringify(model)).not.toContain("pulumi up");
});

test("after an interruption, the nodes that the update has removed are missing", () => {
  const parts = { s1: { container: null, server: null }, spare1: {} };
  const model = buildModel(parts, {
    ...rollout,
    steps: ["replacing"],
    work: { s1: "replacing" },
    deadline: 0,
  });
  expect(formatHeadline(model)).toBe("0 of 1 node serves, plus 1 spare node");
  expect(model.problems).toMatchObject([{ text: "s1 is missing: its container was removed." }]);
  expect(tellUpdate(model)).toMatchObject({
    title: 'The update was interrupted in the step "Replace the nodes".',
    notes: ["Serving now: spare1 (new version, image abc)."],
  });
});

test("the canary check of an update that was killed is not blamed on the admin CLI", () => {
  const report = { ...rollout, work: { spare1: "starting" as const }, deadline: 0 };
  expect(buildModel({ s1: {}, spare1: { server: DRAINED } }, report).problems).toEqual([]);
});

test("an error that advises an update is shown only once the recovery has ended", () => {
  const reason = "s1 does not run; start it with: npx pulumi up";
  const report = {
    steps: ["restoring" as const],
    failure: { kind: "failed", step: "replacing", reason } as const,
  };
  expect(tellUpdate(buildModel({ s1: {} }, report))!.reason).not.toContain(reason);
  expect(tellUpdate(buildModel({ s1: {} }, { ...report, endedAt: 1 }))!.reason).toBe(reason);
});

test("the headline counts neither a surplus node nor a parked container", () => {
  const parked = { container: { state: "exited" }, server: null };
  const model = buildModel(
    { s1: {}, "s1-previous": parked, s2: { server: null } },
    { work: { s2: "removing" } },
  );
  expect([formatHeadline(model), model.problems]).toEqual(["1 of 1 node serves", []]);
});

test.each<[string, Partial<UpdateReport> | undefined, string]>([
  ["replaces it", { steps: ["balancer"], work: { ha: "replacing" } }, "The balancer is starting"],
  ["has left no report", undefined, "The balancer may be starting"],
  ["works on the nodes", { ...rollout, steps: ["replacing"] }, "The site is down"],
])("a stopped balancer, while the update %s", (_, report, headline) => {
  const parts = {
    ha: { container: { state: "exited", status: "Exited (0) 1 second ago" } },
    s1: {},
  };
  const model = buildModel(parts, report, { cluster: undefined, isLocked: true });
  expect(formatHeadline(model)).toBe(headline);
  expect(model.problems).toHaveLength(headline === "The site is down" ? 1 : 0);
  expect(isReady(model)).toBe(false);
});

test("a lock does not excuse a balancer that has been stopped for a while", () => {
  const parts = {
    ha: { container: { state: "exited", status: "Exited (0) 12 seconds ago" } },
    s1: {},
  };
  const model = buildModel(parts, undefined, { cluster: undefined, isLocked: true });
  expect(formatHeadline(model)).toBe("The site is down");
  expect(model.problems).toEqual([{ text: "ha is stopped.", command: "docker start ha" }]);
});

test.each<[string, string, Partial<UpdateReport>, boolean]>([
  ["that the update may be replacing", "2 seconds", {}, false],
  ["that waits for the nodes", "2 minutes", { suspended: ["worker"] }, false],
  ["that the update leaves alone", "12 seconds", {}, true],
  ["after the update", "2 seconds", { suspended: ["worker"], endedAt: 1 }, true],
])("whether a stopped service %s is a problem", (_, age, report, isProblem) => {
  const container = { id: "1", containerName: "w", image: "", state: "exited" };
  const services = [{ ...container, name: "worker", status: `Exited (0) ${age} ago` }];
  const model = buildModel({ s1: {} }, report, { services, stopped: ["worker"] });
  expect(model.problems).toHaveLength(isProblem ? 1 : 0);
  expect(tellUpdate(model)!.notes).toEqual(isProblem ? [] : ["Not running at the moment: worker."]);
});

test("half a release is no problem while the update runs", () => {
  const others = { halfRelease: "Half a release." };
  expect(buildModel({ s1: {} }, {}, others).problems).toEqual([]);
  expect(buildModel({ s1: {} }, { endedAt: 1 }, others).problems).toHaveLength(1);
});

const canary = { next: { requests: 4, failed: 1 }, current: { requests: 0, failed: 0 } };

test.each<[string, Partial<UpdateReport>, string]>([
  [
    "before the canary check",
    { steps: ["starting"] },
    "current pending pending pending pending pending",
  ],
  [
    "in the canary check",
    { steps: ["starting"], canary },
    "done current pending pending pending pending",
  ],
  [
    "without a canary check",
    { steps: ["starting", "replacing"] },
    "done skipped current pending pending pending",
  ],
  [
    "after a success",
    { steps: ["starting", "finishing"], canary, endedAt: 1 },
    "done done done done done done",
  ],
  [
    "after a rejection",
    { steps: ["starting", "restoring"], canary, failure: { kind: "rejected", step: "starting" } },
    "done failed pending pending pending pending",
  ],
])("the steps of a rollout %s", (_, report, statuses) => {
  const { steps } = tellUpdate(buildModel({ s1: {} }, { ...rollout, ...report }))!;
  expect(steps.map(({ status }) => status).join(" ")).toBe(statuses);
});
