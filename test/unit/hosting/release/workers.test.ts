import { COMPOSE_SERVICE_LABEL } from "../../../../hosting/compose/containers";
import type { Service } from "../../../../hosting/compose/model";
import { COMPOSE_LABEL } from "../../../../hosting/compose/nodeModel";
import { explainHalfRelease } from "../../../../hosting/release/halfRelease";
import { findWorkers, isLongRunning } from "../../../../hosting/release/workers";
import { ROLE_LABEL } from "../../../../lib/engine/labels";

const build = { context: "/shop", dockerfile: "Dockerfile" };
const depends_on = { migrate: { condition: "service_completed_successfully", required: true } };
const withService = (other: Service, images: Record<string, string> = {}) => {
  const services = { web: { build, depends_on }, api: { image: "api" }, migrate: { build }, other };
  return { model: { name: "shop", services }, nodeServices: ["web", "api"], images };
};

function container(name: string, ImageID: string, Status = "Up") {
  const project = name === "other" ? "shop" : "shop-nodes";
  const Labels = {
    [COMPOSE_LABEL]: project,
    [COMPOSE_SERVICE_LABEL]: name,
    [ROLE_LABEL]: "backend",
  };
  return { ImageID, Labels, Status, State: Status === "Up" ? "running" : "exited" };
}

test.each<[Service, string | undefined]>([
  [{ build }, "web"],
  [{ build: { ...build, target: "worker" } }, "web"],
  [{ image: "shop-web" }, "web"],
  [{ image: "api:latest" }, "api"],
  [{ image: "redis" }, undefined],
  [{ build: { ...build, dockerfile: "nginx.Dockerfile" } }, undefined],
  [{ build, scale: 0 }, undefined],
  [{ build, volumes: [{ type: "volume", target: "/var/lib/mysql" }] }, undefined],
])("%j is a worker of %s", (service, leader) => {
  expect(findWorkers(withService(service))).toEqual({ other: leader });
});

test.each([
  ["no", "Up", true, true],
  ["on-failure", "Up", false, false],
  ["always", "Exited (0)", false, true],
  ["no", "Exited (1)", true, true],
  ["on-failure", "Exited (1)", false, false],
  ["no", "Exited (0)", true, false],
])(
  "restart: %s, %s, running at the release: %s; long-running: %s",
  (restart, status, ran, expected) => {
    const released = withService({ build, restart }, ran ? { other: "1" } : {});
    expect(isLongRunning("other", released, [container("other", "1", status)])).toBe(expected);
  },
);

test.each([
  ["worker1", ["web1", "web1"], undefined],
  ["worker2", ["web2", "web2"], "web and other, but not for api"],
  ["worker2", ["web1", "web1"], "other, but not for web and api"],
  ["worker1", ["web2", "web1"], "a part of web, but not for api and other"],
])("%s beside %j is half a release for: %s", (worker, nodes, expected) => {
  const released = withService({ build }, { web: "web1", api: "api1", other: "worker1" });
  const containers = [
    container("other", worker),
    container("api.1", "api1"),
    ...nodes.map((image, i) => container(`s${i + 1}`, image)),
  ];
  expect(explainHalfRelease(released, containers)?.match(/release for (.*)\./)?.[1]).toBe(expected);
});
