/** What a change of the networks in a compose file means for its services. */
import type { ComposeModel } from "../../../../hosting/compose/model";
import {
  listChangedNetworks,
  listDetached,
  listMembers,
} from "../../../../hosting/compose/networks";
import { selectForStart } from "../../../../hosting/compose/split";

const needs = { condition: "service_started", required: true };
const model: ComposeModel = {
  name: "shop",
  services: {
    db: { networks: { back: null } },
    exporter: { network_mode: "service:db", depends_on: { db: needs, setup: needs } },
    setup: { network_mode: "none" },
    proxy: { networks: { front: null, shared: null } },
  },
  networks: {
    back: { name: "shop_back" },
    front: { name: "shop_front" },
    shared: { name: "shared", external: true },
  },
};

test.each([
  ["another setting", { back: { name: "shop_back", internal: true } }, ["shop_back"]],
  ["a default that this Compose prints", { back: { name: "shop_back", ipam: {} } }, []],
  ["an extension", { back: { name: "shop_back", "x-owner": "shop" } }, []],
  ["a new name", { back: { name: "other", internal: true } }, []],
  ["a network that has become external", { back: { name: "shop_back", external: true } }, []],
  ["a network that was external", { shared: { name: "shared", internal: true } }, []],
])("the networks to replace after %s", (_what, change, expected) => {
  const networks = { ...model.networks, ...change };
  expect(listChangedNetworks(model, { networks })).toEqual(expected);
});

test("a service restarts with the one whose network stack it uses, without rerunning its jobs", () => {
  const members = listMembers(model, ["shop_back"]);
  expect(selectForStart(model, members).services).toEqual({
    db: model.services.db,
    exporter: { depends_on: { db: needs } },
  });
});

test("a service is detached if its container lacks a network of the project", () => {
  const container = (service: string, ...networks: string[]) => ({
    Labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": service },
    NetworkSettings: { Networks: Object.fromEntries(networks.map((name) => [name, {} as never])) },
  });
  const containers = [container("db"), container("exporter"), container("proxy", "shop_front")];
  expect(listDetached(model, containers)).toEqual(["db"]);
});
