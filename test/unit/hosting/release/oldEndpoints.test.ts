import { parse } from "yaml";
import type { ComposeModel } from "../../../../hosting/compose/model";
import { renderRelay } from "../../../../hosting/compose/relay";
import {
  findOldEndpoints,
  listServed,
  type OldEndpoints,
  type Served,
} from "../../../../hosting/release/oldEndpoints";

function serve(services: string, port = 8000, service = "web"): Served {
  const networks = { a: { name: "shop_a" }, b: { name: "shop_b" } };
  const model = { name: "shop", services: parse(`{ ${services} }`) as object, networks };
  return { model: model as ComposeModel, service, port };
}

const PROXY = "proxy: { networks: { a: null } }";
const WEB = "web: { expose: [8000, 9000], networks: { a: { aliases: [app] } } }";
const RELEASED = serve(`${PROXY}, ${WEB}`);
const withWeb = (from: string, to: string, port?: number) =>
  serve(`${PROXY}, ${WEB.replace(from, to)}`, port);

test.each<[string, Served, Partial<OldEndpoints>]>([
  ["no change", RELEASED, {}],
  ["a new port", withWeb("8000", "8080", 8080), { ports: [8000] }],
  ["an old port that is still declared", withWeb("9000", "9000, 8080", 8080), {}],
  ["a dropped port for metrics", withWeb(", 9000", ""), { others: [9000] }],
  ["a new alias", withWeb("app", "site"), { names: { shop_a: ["app"] } }],
  ["a new network", withWeb("a:", "b:"), { names: { shop_a: ["web", "app"] } }],
  [
    "a renamed service",
    serve(`${PROXY}, ${WEB.replace("web", "site")}`, 8000, "site"),
    { names: { shop_a: ["web"] } },
  ],
  [
    "an alias that another service gets",
    serve(`${WEB.replace("app", "")}, proxy: { networks: { a: { aliases: [app] } } }`),
    {},
  ],
])("after %s, the relay keeps what the callers still need", (_change, next, kept) => {
  expect(findOldEndpoints(RELEASED, next)).toEqual({ ports: [], others: [], names: {}, ...kept });
});

test("a network in which nobody called the service is not kept", () => {
  const released = serve(`${PROXY}, web: { networks: { a: null, b: null } }`);
  const next = serve(`${PROXY}, web: { networks: { a: null } }`);
  expect(findOldEndpoints(released, next).names).toEqual({});
});

test("after a rollback, the callers have the port of the released file", () => {
  const rolledBack = { ...RELEASED, port: 7000 };
  expect(findOldEndpoints(rolledBack, withWeb("8000", "8080", 8080)).ports).toEqual([7000, 8000]);
});

test("only the released services to which the balancer leads count", () => {
  const { model } = RELEASED;
  const ports = new Map(Object.entries({ "": 8000, api: 3000, added: 4000 }));
  const served = listServed({ model, nodeServices: ["web", "api", "dropped"] }, ports);
  expect(Object.fromEntries(served)).toEqual({
    "": { model, service: "web", port: 8000 },
    api: { model, service: "api", port: 3000 },
  });
});

test("an old port leads to the balancer, even if the image still exposes it", () => {
  const balancer = { address: "10.0.0.2", relay: 81 };
  const plan = { balancer, node: "10.0.0.3", name: "s1", others: [], hasIpv6: false };
  const text = renderRelay({ ...plan, port: 8080, oldPorts: [8000] }, [8000]);
  expect(text).toContain("frontend web\n  bind :8080\n  bind :8000\n");
  expect(text).not.toContain("frontend others");
});
