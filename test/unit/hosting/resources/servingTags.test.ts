import { ROLE_LABEL } from "../../../../lib/engine/labels";
import { COMPOSE_SERVICE_LABEL } from "../../../../hosting/compose/containers";
import { COMPOSE_LABEL, nodesProjectOf } from "../../../../hosting/compose/nodeModel";
import { withRoles } from "../../../../hosting/release/record";
import { chooseServingImages, unreleasedTagOf } from "../../../../hosting/resources/servingTags";

const build = { context: "/shop" };
const services = {
  web: {
    build,
    depends_on: { migrate: { condition: "service_completed_successfully", required: true } },
  },
  worker: { build, restart: "always" },
  migrate: { build },
  assets: { build: { context: "/assets" } },
  db: { image: "postgres:17" },
};
const project = withRoles({ model: { name: "shop", services }, nodeServices: ["web"] });

const running = (composeProject: string, service: string, ImageID: string) => ({
  ImageID,
  State: "running",
  Labels: {
    [COMPOSE_LABEL]: composeProject,
    [COMPOSE_SERVICE_LABEL]: service,
    [ROLE_LABEL]: "backend",
  },
});
const node = (name: string, image: string) => running(nodesProjectOf("shop"), name, image);

test.each([
  [
    "a job gets the image of the nodes, and other builds and prebuilt images stay",
    [node("s1", "web2"), running("shop", "worker", "worker2"), running("shop", "db", "db")],
    { "shop-web": "web2", "shop-worker": "worker2", "shop-migrate": "web2" },
  ],
  [
    "so does a stopped worker",
    [node("s1", "web2")],
    { "shop-web": "web2", "shop-worker": "web2", "shop-migrate": "web2" },
  ],
  ["nodes with two versions decide nothing", [node("s1", "web2"), node("s2", "web3")], {}],
])("%s", (_, containers, images) => {
  expect(Object.fromEntries(chooseServingImages(project, containers))).toEqual(images);
});

test.each([
  ["shop-web", "shop-web:latest.unreleased"],
  ["shop:1.2", "shop:1.2.unreleased"],
  ["registry.test:5000/shop", "registry.test:5000/shop:latest.unreleased"],
])("the built image of %s waits as %s", (name, tag) => {
  expect(unreleasedTagOf(name)).toBe(tag);
});
