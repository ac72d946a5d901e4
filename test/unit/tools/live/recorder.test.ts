import type { Sample, Views } from "../../../../lib/haproxy/protocol/watch";
import { Recorder } from "../../../../tools/live/recorder";
import { compareSamples } from "../../../../tools/live/traffic";
import type { NodeServingState } from "../../../../tools/site/nodeState";
import type { LabModel, LabNode } from "../../../../tools/site/siteModel";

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
  expect(draw().traffic).toEqual({ requests: 0, errors: 0, p95: undefined });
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
  expect(nodes[0]).toMatchObject({ name: "s1", requests: 40, errors: 0 });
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
  const apply = { what: "apply", way: "reload", ms: 5, reason: "push", change: "+s2" } as const;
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
    {
      at: NOON - 5,
      text: "The balancer added s2 (reload, 5 ms).",
      diff: ["+ server s2"],
      label: "adds s2",
    },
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
  const { until, steps } = recorder.buildSnapshot(model()).history;
  expect(until).toBe(NOON + 620_000);
  expect(steps[0]).toEqual({ at: NOON + 20_000, requests: 150, errors: 0, p95: 5 });
  expect(steps.map(({ at }) => (at - NOON) / 1000).slice(-4)).toEqual([585, 590, 610, 615]);
});

test("the history marks a change of haproxy.cfg by its cause, whatever the log says", () => {
  const recorder = new Recorder();
  const apply = { what: "apply", way: "reload", ms: 5, change: "+s2", reason: "any text" } as const;
  for (const [i, cause] of (["push", "members", "roll"] as const).entries()) {
    recorder.recordReply({ event: { id: String(i), at: NOON + i, cause, diff: [], ...apply } });
  }
  expect(recorder.buildSnapshot(model()).history.updates).toEqual([
    { at: NOON + 2, label: "adds s2" },
    { at: NOON, label: "adds s2" },
  ]);
});

test.each([
  ["roll", "+spare1 +spare2", "rollout"],
  ["roll", "-s2 -s3", "removes s2, s3"],
  ["push", "", "new settings"],
] as const)("the cause %s with the change %j has the label %j", (cause, change, label) => {
  const recorder = new Recorder();
  const apply = { what: "apply", way: "reload", ms: 5, reason: "" } as const;
  recorder.recordReply({ event: { id: "1", at: NOON, cause, change, diff: [], ...apply } });
  expect(recorder.buildSnapshot(model()).history.updates).toEqual([{ at: NOON, label }]);
});

test("with an older balancer, the history marks each update once, and no other change of haproxy.cfg", () => {
  const recorder = new Recorder();
  const reasons = [
    "push 1a2b",
    "replaced nodes",
    "the replacement of s1",
    '"s9" alive',
    "a regular check",
  ];
  for (const [i, reason] of [...reasons, ...reasons].entries()) {
    const id = i % reasons.length;
    const apply = { what: "apply", way: "reload", ms: 5, change: "+s2" } as const;
    recorder.recordReply({ event: { id: String(id), at: NOON + id, reason, diff: [], ...apply } });
  }
  const { updates } = recorder.buildSnapshot(model()).history;
  expect(updates.map(({ at }) => at)).toEqual([NOON + 2, NOON + 1, NOON]);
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
