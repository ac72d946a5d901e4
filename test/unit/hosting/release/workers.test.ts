import { COMPOSE_SERVICE_LABEL } from "../../../../hosting/compose/containers";
import { mapValues, type Service } from "../../../../hosting/compose/model";
import { COMPOSE_LABEL } from "../../../../hosting/compose/nodeModel";
import { explainHalfRelease } from "../../../../hosting/release/halfRelease";
import { assignRoles } from "../../../../hosting/release/roles";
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

test.each<[string, Service, string | undefined]>([
  ["the same build", { build }, "web"],
  ["another target", { build: { ...build, target: "worker" } }, "web"],
  ["the built image", { image: "shop-web" }, "web"],
  ["the image of a routed service", { image: "api:latest" }, "api"],
  ["another image", { image: "redis" }, undefined],
  ["another Dockerfile", { build: { ...build, dockerfile: "nginx.Dockerfile" } }, undefined],
  ["no replicas", { build, scale: 0 }, undefined],
  [
    "a database's folder",
    { build, volumes: [{ type: "volume", target: "/var/lib/mysql" }] },
    undefined,
  ],
])("whose releases a service with %s follows", (_name, service, leader) => {
  const leaders = mapValues(assignRoles(withService(service), {}), (role) => role.leader);
  expect(leaders).toEqual({ other: leader });
});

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
