import type { Replica } from "../../../../hosting/compose/replicas";
import { listCalled } from "../../../../hosting/release/requests";
import { assignRoles } from "../../../../hosting/release/roles";
import {
  chooseSeverities,
  listServiceChanges,
  mayDelayNodes,
  summarizeHealth,
} from "../../../../hosting/release/verdict";

const RUNNING = { Running: true, Status: "running" };
const STATES = {
  running: RUNNING,
  restarted: { ...RUNNING, StartedAt: "later" },
  started: { ...RUNNING, StartedAt: "later" },
  unhealthy: { ...RUNNING, Health: { Status: "unhealthy" } },
  healthy: { ...RUNNING, Health: { Status: "healthy" } },
  starting: { ...RUNNING, Health: { Status: "starting" } },
  failed: { Status: "exited", ExitCode: 1 },
  completed: { Status: "exited", ExitCode: 0 },
};

/** @param text the service, the number of its container and the state, such as `db 1 running` */
function toReplica(text: string): Replica {
  const [service, number, state] = text.split(" ");
  const RestartCount = state === "restarted" ? 1 : 0;
  const State = STATES[state as keyof typeof STATES];
  return {
    Id: service + number,
    service,
    RestartCount,
    State,
    isCompleted: state === "completed",
  } as Replica;
}

const app = { image: "shop" };
const services = {
  web: app,
  job: app,
  recorded: app,
  worker: { ...app, restart: "always" },
  checked: { ...app, healthcheck: {} },
  db: { image: "postgres" },
};
const roles = assignRoles(
  { model: { name: "shop", services }, nodeServices: ["web"] },
  { running: ["recorded"] },
);

/** The last successful update has accepted container 1. */
function judge(service: string, before: string, now: string, wasHealthy?: boolean) {
  const old = toReplica(`${service} ${before}`);
  const replica = toReplica(`${service} ${now}`);
  return chooseSeverities(replica, roles[service], [old], [`${service}1`], wasHealthy);
}

test.each([
  ["a replaced service", "error", "db", "1 running", "2 restarted"],
  ["a service that the last attempt has replaced", "error", "db", "2 restarted", "2 restarted"],
  ["an untouched service", "warning", "db", "1 restarted", "1 restarted"],
  ["an untouched worker", "error", "worker", "1 restarted", "1 restarted"],
  ["a service that ran before", "error", "db", "1 running", "2 failed"],
  ["a recorded worker that had failed before", "error", "recorded", "1 failed", "2 failed"],
  ["a job that outlasted its last release", "warning", "recorded", "1 completed", "2 failed"],
  ["a worker that was not started", undefined, "recorded", "1 failed", "1 failed"],
])("the crash of %s: %s", (_name, expected, service, before, now) => {
  expect(judge(service, before, now).crash).toBe(expected);
});

test.each([
  ["a replaced worker that was healthy", "error", "checked", "2", true],
  ["a worker with the image's check", undefined, "worker", "2", true],
  ["an untouched service that was healthy", "warning", "db", "1", true],
  ["a replaced service that was unhealthy", "warning", "db", "2", false],
  ["a service whose check had no result", "warning", "db", "2", undefined],
])("the failed check of %s: %s", (_name, expected, service, container, wasHealthy) => {
  const state = `${container} unhealthy`;
  expect(judge(service, state, state, wasHealthy).unhealthy).toBe(expected);
});

test("a service counts as healthy if one of its containers is, and a check without a result is not recorded", () => {
  const replicas = ["a 1 healthy", "a 2 unhealthy", "b 1 unhealthy", "c 1 starting", "d 1 failed"];
  expect(summarizeHealth(replicas.map(toReplica))).toEqual({ a: true, b: false });
});

test.each([
  [["db 1 running", "job 1 completed"], ["db 1 restarted", "job 1 completed"], []],
  [["job 1 completed"], ["job 2 completed"], ["ran the job"]],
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

test("a service that is named after its role is not named twice", () => {
  const before = [toReplica("worker 1 running")];
  const now = [toReplica("worker 2 running")];
  expect(listServiceChanges(before, now, ["worker"])).toEqual(["replaced the worker"]);
  expect(listServiceChanges(before, now, [])).toEqual(["replaced the service worker"]);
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
  const replica = toReplica(now);
  expect(mayDelayNodes(replica, [toReplica(before)], roles[replica.service])).toBe(expected);
});

test.each([
  [{ depends_on: { worker: { condition: "service_started", required: true } } }, "2", true],
  [{ environment: { API: "http://worker:8000" } }, "2", true],
  [{ environment: { API: "http://worker:8000" } }, "1", false],
  [{}, "2", false],
])("nodes with %j may wait for container %s with their own image: %s", (web, number, expected) => {
  const model = { name: "shop", services: { ...services, web } };
  const called = listCalled({ model, nodeServices: ["web"] });
  const before = [toReplica("worker 1 running")];
  const replica = toReplica(`worker ${number} running`);
  expect(mayDelayNodes(replica, before, roles.worker, called)).toBe(expected);
});

test.each([
  ["running", true],
  ["starting", true],
  ["unhealthy", true],
  ["healthy", false],
])("a called service with the nodes' image that is %s may delay them: %s", (state, expected) => {
  const before = [toReplica("worker 1 healthy")];
  const replica = toReplica(`worker 2 ${state}`);
  expect(mayDelayNodes(replica, before, roles.worker, ["worker"])).toBe(expected);
});
