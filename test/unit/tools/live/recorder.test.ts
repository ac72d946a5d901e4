import type { Sample, Views } from "../../../../lib/haproxy/protocol/watch";
import { Recorder } from "../../../../tools/live/recorder";
import { compareSamples } from "../../../../tools/live/traffic";
import type { UpdateReport } from "../../../../lib/haproxy/protocol/update";
import type { LabNode } from "../../../../lib/status/nodes";
import type { NodeServingState } from "../../../../lib/status/nodeState";
import { assessUpdate } from "../../../../lib/status/update";
import type { LabModel } from "../../../../tools/site/siteModel";
import { buildReport } from "../../../support/data/updateReport";

const NOON = 1_800_000_000_000;
beforeEach(() => {
  jest.useFakeTimers({ now: NOON });
});
afterEach(() => {
  jest.useRealTimers();
});

const views: Views = { declared: [], nodes: [], file: [] };
const server = (name: string, requests: number) => ({
  name,
  address: "10.0.0.1",
  port: 3000,
  status: "UP",
  check: "L7OK",
  checking: false,
  unchangedFor: 0,
  sessions: 0,
  errors: 0,
  failed: 0,
  requests,
});
const sample = (ms: number, requests: number, errors = 0): { sample: Sample } => ({
  sample: {
    at: NOON + ms,
    frontend: { sessions: 1, requests, errors, failed: errors },
    servers: [server("s1", requests)],
    times: { 0: requests },
  },
});
const node = (name: string, state: NodeServingState, command?: string): LabNode => ({
  name,
  state,
  command,
  version: "abc",
  address: "10.0.0.1",
  details: {},
});
const model = (...nodes: LabNode[]): LabModel => ({
  stack: "dev",
  balancers: [node("ha", "serving")],
  nodes,
  problems: [],
});

test("rates cover the last 1.5 s, and a restarted HAProxy counts from 0", () => {
  const recorder = new Recorder();
  const draw = () => recorder.buildSnapshot(model(node("s1", "serving")));
  expect(draw().traffic).toBeUndefined();
  for (const reply of [
    sample(0, 0),
    sample(2000, 500),
    sample(2500, 520, 1),
    sample(3000, 540, 2),
  ]) {
    recorder.recordReply(reply);
  }
  const { traffic, nodes } = draw();
  expect(traffic).toEqual({ requests: 40, errors: 2, p95: 5 });
  expect(nodes[0]).toMatchObject({ name: "s1", traffic: { requests: 40, errors: 0 } });
  recorder.recordReply(sample(3000, 2));
  expect(draw().traffic).toMatchObject({ requests: 2, errors: 0 });
});

test("a reload of HAProxy is not an outage, but a balancer that is silent for 3 s is down", () => {
  const recorder = new Recorder();
  expect([recorder.readCluster(), recorder.isConnecting()]).toEqual([undefined, true]);
  recorder.recordReply({ views });
  expect(recorder.readCluster()?.servers).toBeUndefined();
  recorder.recordReply(sample(0, 0));
  recorder.recordReply({ sample: { at: NOON + 400, servers: [], times: {} } });
  expect(recorder.readCluster()).toMatchObject({ ...views, servers: [{ name: "s1" }] });
  recorder.recordReply({ sample: { at: NOON + 2000, servers: [], times: {} } });
  expect(recorder.readCluster()?.servers).toBeUndefined();
  jest.advanceTimersByTime(3001);
  expect([recorder.readCluster(), recorder.isConnecting()]).toEqual([undefined, false]);
});

test("after a restart of the balancer, its earlier reports are discarded", () => {
  const recorder = new Recorder();
  recorder.recordReply({ views });
  recorder.recordReply(sample(0, 0));
  recorder.discardCurrent();
  expect([recorder.readCluster(), recorder.isConnecting()]).toEqual([undefined, false]);
  recorder.recordReply({ sample: { at: NOON + 400, servers: [], times: {} } });
  expect(recorder.readCluster()?.servers).toBeUndefined();
});

test("events are listed once, the newest first, even if the balancer repeats them", () => {
  const recorder = new Recorder();
  const apply = {
    what: "apply",
    way: "reload",
    ms: 5,
    reason: "push",
    cause: "push",
    change: "+s2",
  } as const;
  const event = { event: { id: "1", at: NOON - 5, ...apply, diff: ["+ server s2"] } };
  recorder.recordReply(event);
  const s1 = node("s1", "serving");
  recorder.buildSnapshot(model(s1));
  for (const nodes of [
    [s1, node("s2", "starting")],
    [s1, node("s2", "serving")],
    [node("s1", "stopped", "docker start s1"), node("s2", "serving")],
    [node("s2", "serving")],
  ]) {
    jest.advanceTimersByTime(1000);
    recorder.buildSnapshot(model(...nodes));
  }
  recorder.recordReply(event);
  expect(recorder.buildSnapshot(model(node("s2", "serving"))).events).toEqual([
    { at: NOON + 4000, text: "s1 was removed." },
    { at: NOON + 3000, text: "s1 is stopped." },
    { at: NOON + 2000, text: "s2 serves after 1.0 s." },
    { at: NOON + 1000, text: "s2 was added." },
    { at: NOON - 5, text: "The balancer added s2 (reload, 5 ms).", diff: ["+ server s2"] },
  ]);
});

test("the startup time of a node that reuses a removed node's name is measured from its own start", () => {
  const recorder = new Recorder();
  const drawAt = (ms: number, ...nodes: LabNode[]) => {
    jest.setSystemTime(NOON + ms);
    return recorder.buildSnapshot(model(...nodes)).events[0]?.text;
  };
  drawAt(0, node("spare1", "serving"));
  drawAt(1000, node("spare1", "leaving"));
  drawAt(2000);
  drawAt(100_000, node("spare1", "starting"));
  expect(drawAt(102_000, node("spare1", "serving"))).toBe("spare1 serves after 2.0 s.");
});

test("a manually added node is timed from its container's start, and its stop is an event", () => {
  const recorder = new Recorder();
  const drawAt = (ms: number, state: NodeServingState, changedAt?: number) => {
    jest.setSystemTime(NOON + ms);
    return recorder.buildSnapshot(model(node("s9", state)), () => changedAt).events[0].text;
  };
  recorder.buildSnapshot(model());
  expect(drawAt(1000, "stopped")).toBe("s9 was added.");
  expect(drawAt(17_000, "serving", NOON + 13_000)).toBe("s9 serves after 4.0 s.");
  expect(drawAt(30_000, "stopped", NOON + 29_900)).toBe("s9 is stopped.");
});

test("the parts of the site are in the order in which they noticed the last change of a node", () => {
  const recorder = new Recorder();
  const at = (ms: number, status: string) => {
    const { sample: base } = sample(ms, 0);
    return { sample: { ...base, servers: [{ ...base.servers[0], status, unchangedFor: 60 }] } };
  };
  const details = {
    container: "running",
    gossip: "alive",
    "/nodes": "yes",
    cfg: "yes",
    HAProxy: "UP",
  };
  const listStops = (container: number) =>
    recorder
      .buildSnapshot(model({ ...node("s1", "serving"), details }), () => NOON + container)
      .nodes[0].journey.map(({ part, says, after }) => `${part} ${says} ${after}`);
  const times = { gossip: NOON + 300, "/nodes": NOON + 320, cfg: NOON + 330 };
  recorder.recordReply({ views: { ...views, changed: { s1: times } } });
  recorder.recordReply(at(200, "DOWN"));
  recorder.recordReply(at(900, "UP"));
  expect(listStops(0)).toEqual([
    "container running 0",
    "gossip alive 300",
    "/nodes yes 320",
    "cfg yes 330",
    "HAProxy UP 900",
  ]);
  // A later change that only HAProxy notices: a failed health check.
  recorder.recordReply(at(60_000, "DOWN"));
  expect(listStops(0)).toEqual(["HAProxy UP 0"]);
  jest.advanceTimersByTime(661_000);
  expect(listStops(0)).toEqual([]);
});

test("nodes with a problem come first", () => {
  const nodes = [node("s1", "serving"), node("s2", "stopped", "docker start s2")];
  expect(new Recorder().buildSnapshot(model(...nodes)).nodes.map(({ name }) => name)).toEqual([
    "s2",
    "s1",
  ]);
});

test("the last ten minutes are drawn in steps of 5 s, with a gap while HAProxy does not run", () => {
  const recorder = new Recorder();
  for (let second = 0; second <= 620; second++) {
    const isDown = second >= 600 && second < 611;
    const sent = second < 611 ? 30 * second : 30 * (second - 611);
    if (!isDown) recorder.recordReply(sample(1000 * second, sent, second < 601 ? 0 : 2));
    if (second === 611) recorder.discardCurrent();
  }
  jest.advanceTimersByTime(622_000);
  const { steps } = recorder.buildSnapshot(model()).history;
  expect(steps[0]).toEqual({
    from: NOON + 25_000,
    to: NOON + 30_000,
    requests: 150,
    errors: 0,
    p95: 5,
  });
  const periods = steps.map(({ from, to }) => `${(from - NOON) / 1000} to ${(to - NOON) / 1000}`);
  expect(periods.slice(-4)).toEqual(["590 to 595", "595 to 599", "612 to 615", "615 to 620"]);
});

test("a dead balancer is an outage, in which nothing is measured", () => {
  const recorder = new Recorder();
  recorder.recordReply({ views: { ...views, changed: { s1: { gossip: NOON } } } });
  recorder.recordReply(sample(0, 0));
  recorder.recordReply(sample(500, 10));
  const balancers = [{ ...node("ha", "stopped", "docker start ha"), isDown: true }];
  const dead = {
    ...model(node("s1", "unknown")),
    balancers,
    problems: [{ text: "", command: "" }],
  };
  recorder.buildSnapshot(dead);
  jest.advanceTimersByTime(2000);
  expect(recorder.buildSnapshot(dead)).toMatchObject({
    headline: "The site is down",
    tone: "bad",
    traffic: undefined,
    nodes: [{ traffic: undefined, journey: [] }],
    history: { outages: [{ from: NOON, to: NOON + 2000 }] },
  });
});

test("a balancer that only fails to report is not called an outage", () => {
  const balancers = [node("ha", "failing", "docker logs ha")];
  const { headline, history } = new Recorder().buildSnapshot({ ...model(), balancers });
  expect([headline, history.outages]).toEqual(["The balancer does not respond", []]);
});

test("a closed site says so with the command that opens it, and its 503 responses are no alarm", () => {
  const recorder = new Recorder();
  recorder.recordReply(sample(0, 0));
  recorder.recordReply(sample(1000, 20, 20));
  expect(recorder.buildSnapshot(model()).tone).toBe("bad");
  expect(recorder.buildSnapshot({ ...model(), closedSince: NOON })).toMatchObject({
    headline: "The site is closed",
    tone: "warning",
    closed: { command: "npx scaling-lab open --stack dev" },
  });
});

describe("an update", () => {
  const rollout = { service: "", order: "start-first" } as const;
  const canary = { next: { requests: 50, failed: 1 }, current: { requests: 40, failed: 0 } };
  const report = (ms: number, fields: Partial<UpdateReport>) => ({
    event: {
      id: `report ${ms}`,
      at: NOON + ms,
      what: "update" as const,
      report: buildReport({ startedAt: NOON, ...fields }),
    },
  });
  const apply = (ms: number, cause: "roll" | "push", change: string) => ({
    event: {
      id: `apply ${ms}`,
      at: NOON + ms,
      what: "apply" as const,
      way: "reload" as const,
      ms: 5,
      reason: "",
      cause,
      change,
      diff: [],
    },
  });

  test("with a rollout is three events and one mark, also if the balancer repeats them", () => {
    const recorder = new Recorder();
    const replies = [
      report(0, {}),
      report(1000, { rollout, steps: ["starting"] }),
      apply(2000, "roll", "+spare1"),
      report(3000, { rollout, canary, steps: ["replacing"] }),
      apply(4000, "roll", "-s1"),
      report(5000, { rollout, canary, steps: ["finishing"], endedAt: NOON + 5000 }),
    ];
    for (const reply of [...replies, ...replies]) recorder.recordReply(reply);
    const { events, history } = recorder.buildSnapshot(model());
    expect(events.map(({ text }) => text)).toEqual([
      "The update succeeded after 5 s.",
      "Canary check. New version: 2.0 % errors (1 of 50). Old version: 0.0 % errors (0 of 40).",
      "An update began.",
    ]);
    expect(history.updates).toEqual([{ from: NOON, to: NOON + 5000, label: "rollout" }]);
  });

  test("that scales keeps its change of haproxy.cfg", () => {
    const recorder = new Recorder();
    for (const reply of [report(0, {}), apply(1, "roll", "-s2 -s3")]) recorder.recordReply(reply);
    const { events, history } = recorder.buildSnapshot(model());
    expect(events[0].text).toBe("The balancer removed s2 and s3 (reload, 5 ms).");
    expect(history.updates).toMatchObject([{ label: "removes s2 and s3" }]);
  });

  test("hides the changes that it makes, but not a node that dies; a killed one ends as interrupted", () => {
    const recorder = new Recorder();
    recorder.recordReply(report(0, {}));
    const draw = (isSenderDead: boolean, ...nodes: LabNode[]) => {
      jest.advanceTimersByTime(1000);
      const update = assessUpdate(recorder.report, { isSenderDead });
      return recorder.buildSnapshot({ ...model(...nodes), update });
    };
    draw(false, node("s1", "serving"));
    const nodes = [node("s1", "stopped", "docker start s1"), node("spare1", "starting")];
    draw(false, ...nodes);
    const { events, history } = draw(true, ...nodes);
    expect(events.map(({ text }) => text)).toEqual([
      'The update was interrupted in the step "Prepare".',
      "s1 is stopped.",
      "An update began.",
    ]);
    expect(history.updates).toEqual([{ from: NOON, to: NOON + 2000, label: "interrupted" }]);
  });

  test("is remembered while its new balancer has no report", () => {
    const recorder = new Recorder();
    recorder.recordReply(report(0, { steps: ["balancer"] }));
    recorder.discardCurrent();
    recorder.recordReply({ views });
    expect(recorder.report?.steps).toEqual(["balancer"]);
  });
});

test.each<[before: Sample["times"], after: Sample["times"], ms: number | undefined]>([
  [{}, {}, undefined],
  [{}, { 0: 95, 20: 5 }, 5],
  [{}, { 0: 94, 20: 6 }, 25],
  [{ 0: 1000 }, { 0: 1094, 20: 6 }, 25],
])(
  "between the counters %j and %j, 95 %% of the responses came within %s ms",
  (before, after, ms) => {
    const at = (times: Sample["times"]): Sample => ({ at: NOON, servers: [], times });
    expect(compareSamples(at(before), at(after)).p95).toBe(ms);
  },
);
