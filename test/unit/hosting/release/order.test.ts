import { parse } from "yaml";
import type { ComposeModel } from "../../../../hosting/compose/model";
import { listOldNames } from "../../../../hosting/release/oldNames";
import {
  listAfterJobs,
  listOutages,
  planRemovals,
  type Removal,
} from "../../../../hosting/release/order";
import { withRoles } from "../../../../hosting/release/record";

const toModel = (services: string): ComposeModel => ({
  name: "shop",
  services: parse(`{ ${services} }`) as ComposeModel["services"],
  volumes: { data: { name: "shop_data" } },
  networks: { a: { name: "shop_a" }, b: { name: "shop_b" } },
});

const toProject = (services: string) => ({ model: toModel(services), nodeServices: ["web"] });

describe("the services that wait for the jobs", () => {
  const AFTER_JOB = "depends_on: { migrate: { condition: service_completed_successfully } }";
  const BASE = `web: { ${AFTER_JOB} }, db: {}, worker: { image: shop-web }`;
  const RUNNING = ["db", "worker", "other"];

  test.each([
    ["a worker without depends_on", "migrate: {}", RUNNING, ["worker"]],
    ["nothing that does not run", "migrate: {}", [], []],
    ["nothing that a job needs", "migrate: { depends_on: { worker: {} } }", RUNNING, []],
    [
      "any service after a job",
      `migrate: {}, other: { ${AFTER_JOB} }`,
      RUNNING,
      ["worker", "other"],
    ],
    [
      "a new service that needs a worker",
      "migrate: {}, new: { links: [worker] }",
      RUNNING,
      ["worker", "new"],
    ],
  ])("include %s", (_what, services, running, expected) => {
    const { model, roles } = withRoles({
      model: toModel(`${BASE}, ${services}`),
      nodeServices: ["web"],
    });
    expect(listAfterJobs(model, roles, running)).toEqual(expected);
  });
});

const DATA = "volumes: [{ type: volume, source: data, target: /data }]";
const PORT = 'ports: [{ published: "6379" }]';

test.each([
  ["old: {}", "new: {}", undefined],
  [`old: { ${PORT} }`, `new: { ${PORT} }`, "new needs its port 6379"],
  [`old: { ${PORT} }`, 'new: { ports: [{ published: "6379", protocol: udp }] }', undefined],
  ['old: { ports: [{ published: "80" }] }', "", "the site needs its port 80"],
  ["old: { container_name: x }", "new: { container_name: x }", "new needs its container name x"],
  [`old: { ${DATA} }`, `new: { ${DATA} }`, "new needs its data in shop_data"],
  [`old: { ${DATA} }, web: { ${DATA} }`, `web: { ${DATA} }`, undefined],
])("from %s to %s, the conflict is: %s", (before, after, conflict) => {
  const [removal] = planRemovals(["old"], toModel(before), toProject(after), [80]);
  expect(removal.conflict).toBe(conflict);
  expect(removal.isLate).toBeUndefined();
});

test.each([
  [`front: { ${PORT}, links: [web] }`, true],
  [`front: { ${PORT}, links: [web] }, db: { ${DATA} }`, undefined],
])("with %s, a service in the way stays during the rollout: %s", (services, isLate) => {
  const running = toModel(`old: { ${PORT}, ${DATA} }`);
  const [removal] = planRemovals(["old"], running, toProject(`web: {}, ${services}`), []);
  expect(removal.isLate).toBe(isLate);
});

const REMOVED = "the service cache is removed";
const IN_THE_WAY = { name: "cache", conflict: "redis needs its port 6379" };

test.each<[string, string, Removal[], string[], string[]]>([
  ["a removed route", "api: {}, cache: {}", [], ["api"], ["the route of api returns 503"]],
  ["a route that haproxy.cfg has lost", "api: {}, cache: {}", [], [], []],
  ["a dependent's route", "api: { links: [web] }, cache: {}", [], ["api"], []],
  ["a service that stays", "api: {}", [{ name: "cache" }], [], []],
  ["a service in the way", "api: {}", [IN_THE_WAY], [], [REMOVED]],
  ["a service in the way of a dependent", "api: {}", [{ ...IN_THE_WAY, isLate: true }], [], []],
  ["a service that a failed update has removed", "api: {}", [], [], [REMOVED]],
])("the outages of %s", (_what, services, removals, routed, expected) => {
  const model = toModel("web: {}, api: {}, cache: { image: redis, restart: always }");
  const previous = { ...withRoles({ model, nodeServices: ["web", "api"] }), images: {} };
  const next = withRoles(toProject(`web: {}, ${services}`));
  expect(listOutages({ previous, next }, removals, routed)).toEqual(expected);
});

test.each([
  ["db: { networks: { a: { aliases: [sql] } } }", []],
  ["db: { networks: { a: null } }", ["sql"]],
  ["db: { networks: { b: { aliases: [sql] } } }", ["db", "sql"]],
  ["db: { networks: { a: null } }, sql: { networks: { a: null } }", []],
])("with %s, the old nodes still need the names %j", (services, expected) => {
  const withWeb = (others: string) =>
    withRoles(toProject(`web: { networks: { a: null } }, ${others}`));
  const previous = { ...withWeb("db: { networks: { a: { aliases: [sql] } } }"), images: {} };
  const kept = listOldNames({ previous, next: withWeb(services) });
  expect(kept.flatMap(({ names }) => names)).toEqual(expected);
});
