/** Which services of a compose file should be running but are not. */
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

const container = (service: string, State: string, Status: string, labels = {}) => ({
  Labels: {
    "com.docker.compose.project": "shop",
    "com.docker.compose.service": service,
    ...labels,
  },
  State,
  Status,
});
const running = container("db", "running", "Up 5 minutes");
const jobs = ["migration", "seed"].map((name) => container(name, "exited", "Exited (0) 1 day ago"));
const oneOff = { "com.docker.compose.oneoff": "True" };

test.each([
  ["all services are running, and the jobs have completed", [running, ...jobs], []],
  ["`docker container prune` has removed the jobs", [running], []],
  [
    "a database has exited with code 0",
    [container("db", "exited", "Exited (0) 2 hours ago"), ...jobs],
    ["db"],
  ],
  [
    "a migration has failed",
    [running, container("migration", "exited", "Exited (1) 1 day ago")],
    ["migration"],
  ],
  ["a container was removed", jobs, ["db"]],
  ["one of two replicas has stopped", [running, container("db", "dead", "Dead")], ["db"]],
  ["the user has paused a service", [container("db", "paused", "Up 5 minutes (Paused)")], []],
  ["only `docker compose run` has a container", [container("db", "running", "Up", oneOff)], ["db"]],
])("%s", (_what, containers, expected) => {
  expect(listStopped(recorded, containers)).toEqual(expected);
});

test("a service that a provider runs has no container, and is not stopped", () => {
  const provided = { ...services, queue: { provider: { type: "cloud" } } };
  expect(listStopped({ ...recorded, services: provided }, [running, ...jobs])).toEqual([]);
});

test("with an older state, a completed job that no service waits for counts as stopped", () => {
  const inputs = { services, __project: "shop", __web: "web" };
  const olderState = readRecordedServices({
    resources: [
      { urn: "compose", type: "lab:index:Compose", outputs: {} },
      { urn: "services", type: "lab:index:ComposeServices", outputs: inputs as object },
    ],
  });
  expect(listStopped(olderState!, [running, ...jobs])).toEqual(["seed"]);
});
