import {
  chooseSeverities,
  listServiceChanges,
  mayDelayNodes,
  type Replica,
  type ServiceTraits,
} from "../../../../hosting/release/verdict";

const RUNNING = { Running: true, Status: "running" };
const STATES = {
  running: RUNNING,
  restarted: { ...RUNNING, StartedAt: "later" },
  started: { ...RUNNING, StartedAt: "later" },
  unhealthy: { ...RUNNING, Health: { Status: "unhealthy" } },
  failed: { Status: "exited", ExitCode: 1 },
  completed: { Status: "exited", ExitCode: 0 },
};

/** @param text the service, the number of its container and the state, such as `db 1 running` */
function toReplica(text: string): Replica {
  const [service, number, state] = text.split(" ");
  const RestartCount = state === "restarted" ? 1 : 0;
  const State = STATES[state as keyof typeof STATES];
  return { Id: service + number, service, RestartCount, State } as Replica;
}

test.each<[string, string, Partial<ServiceTraits>, string | undefined]>([
  ["1 running", "2 restarted", {}, "error"],
  ["2 restarted", "2 restarted", {}, "error"],
  ["1 restarted", "1 restarted", {}, "warning"],
  ["1 restarted", "1 restarted", { isWorker: true }, "error"],
  ["1 running", "2 failed", {}, "error"],
  ["1 failed", "2 failed", { wasRecorded: true }, "error"],
  ["1 completed", "2 failed", { isWorker: true, wasRecorded: true }, "warning"],
  ["1 failed", "1 failed", { wasRecorded: true }, undefined],
  ["1 running", "2 unhealthy", { isWorker: true, hasHealthcheck: true }, "error"],
  ["1 running", "2 unhealthy", { isWorker: true }, undefined],
  ["2 unhealthy", "2 unhealthy", {}, "error"],
  ["1 unhealthy", "2 unhealthy", {}, "warning"],
])("after a success with container 1, from %s to %s with %j: %s", (before, now, set, expected) => {
  const traits = { hasHealthcheck: false, isWorker: false, wasRecorded: false, ...set };
  const predecessors = [toReplica(`a ${before}`)];
  const severities = chooseSeverities(toReplica(`a ${now}`), traits, predecessors, ["a1"]);
  expect(now.endsWith("unhealthy") ? severities.unhealthy : severities.crash).toBe(expected);
});

test.each([
  [["db 1 running", "job 1 completed"], ["db 1 restarted", "job 1 completed"], []],
  [["job 1 completed"], ["job 2 completed"], ["ran the job job"]],
  [["db 1 failed"], ["db 1 started"], ["started the service db"]],
  [
    ["b 1 running", "a 1 running"],
    ["b 2 running", "a 2 running", "a 3 running"],
    ["replaced the workers a and b"],
  ],
  [["db 1 running"], ["sql 1 running"], ["added the service sql", "removed the service db"]],
])("from %j to %j, the update has %j", (before, now, expected) => {
  expect(listServiceChanges(before.map(toReplica), now.map(toReplica), ["a", "b"])).toEqual(
    expected,
  );
});

test.each([
  ["a replaced database", true, "db 1 running", "db 2 running"],
  ["a started database", true, "db 1 completed", "db 1 started"],
  ["an untouched database", false, "db 1 running", "db 1 running"],
  ["a replaced worker", false, "worker 1 running", "worker 2 running"],
  ["a worker without restart", false, "recorded 1 running", "recorded 2 running"],
  ["a running job", true, "job 1 completed", "job 2 running"],
  ["a job of the last attempt", true, "job 2 running", "job 2 running"],
  ["a job that outlasted its last release", true, "recorded 1 completed", "recorded 2 running"],
  ["a completed job", false, "job 1 completed", "job 2 completed"],
])("%s may delay new nodes: %s", (_, expected, before, now) => {
  const app = { image: "shop" };
  const services = {
    web: app,
    job: app,
    recorded: app,
    worker: { ...app, restart: "always" },
    db: { image: "postgres" },
  };
  const next = { model: { name: "shop", services }, nodeServices: ["web"] };
  const change = { next, previous: { ...next, images: { recorded: "1" } } };
  expect(mayDelayNodes(toReplica(now), [toReplica(before)], change)).toBe(expected);
});
