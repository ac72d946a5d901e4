/** Which services of a compose file should run, but do not. */
import type { Service } from "../../../../hosting/compose/model";
import { listStopped, readRecordedServices } from "../../../../hosting/compose/stopped";

const needs = (name: string, condition: string): Service => ({
  depends_on: { [name]: { condition, required: true } },
});
const services: Record<string, Service> = {
  web: needs("migration", "service_completed_successfully"),
  migration: needs("db", "service_healthy"),
  db: {},
  seed: {},
  spare: { scale: 0 },
};
const recorded = { folder: "/shop", project: "shop", web: "web", services, ended: ["seed"] };

const container = (service: string, State: string, Status: string, more = {}) => ({
  Labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": service, ...more },
  State,
  Status,
});
const running = container("db", "running", "Up 5 minutes");
const jobs = ["migration", "seed"].map((name) => container(name, "exited", "Exited (0) 1 day ago"));
const oneOff = { "com.docker.compose.oneoff": "True" };

test.each([
  ["all services run, and the jobs have ended", [running, ...jobs], []],
  ["`docker container prune` has removed the jobs", [running], []],
  [
    "a database has ended with 0",
    [container("db", "exited", "Exited (0) 2 hours ago"), ...jobs],
    ["db"],
  ],
  [
    "a migration has failed",
    [running, container("migration", "exited", "Exited (1) 1 day ago")],
    ["migration"],
  ],
  ["a container was removed", jobs, ["db"]],
  ["one of two copies has stopped", [running, container("db", "dead", "Dead")], ["db"]],
  ["a person has paused a service", [container("db", "paused", "Up 5 minutes (Paused)")], []],
  ["only `docker compose run` has a container", [container("db", "running", "Up", oneOff)], ["db"]],
])("%s", (_what, containers, expected) => {
  expect(listStopped(recorded, containers)).toEqual(expected);
});

test("a service that a provider runs has no container, and is not stopped", () => {
  const provided = { ...services, queue: { provider: { type: "cloud" } } };
  expect(listStopped({ ...recorded, services: provided }, [running, ...jobs])).toEqual([]);
});

test("a state of an earlier version does not say which services had ended", () => {
  const inputs = { services, __project: "shop", __web: "web" };
  const found = readRecordedServices([
    { type: "lab:index:Compose", outputs: {} },
    { type: "lab:index:ComposeServices", outputs: inputs },
  ]);
  expect(listStopped(found!, [running, ...jobs])).toEqual(["seed"]);
});
