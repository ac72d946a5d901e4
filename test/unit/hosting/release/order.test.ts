import { parse } from "yaml";
import type { ComposeModel } from "../../../../hosting/compose/model";
import { listOldNames } from "../../../../hosting/release/oldNames";
import { listAfterJobs, planRemovals } from "../../../../hosting/release/order";
import { withRoles } from "../../../../hosting/release/record";

const toModel = (services: string): ComposeModel => ({
  name: "shop",
  services: parse(`{ ${services} }`) as ComposeModel["services"],
  volumes: { data: { name: "shop_data" } },
  networks: { a: { name: "shop_a" }, b: { name: "shop_b" } },
});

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
  expect(planRemovals(["old"], toModel(before), toModel(after), [80])).toEqual([
    { name: "old", conflict },
  ]);
});

test.each([
  ["db: { networks: { a: { aliases: [sql] } } }", []],
  ["db: { networks: { a: null } }", ["sql"]],
  ["db: { networks: { b: { aliases: [sql] } } }", ["db", "sql"]],
  ["db: { networks: { a: null } }, sql: { networks: { a: null } }", []],
])("with %s, the old nodes still need the names %j", (services, expected) => {
  const toProject = (others: string) => {
    return {
      model: toModel(`web: { networks: { a: null } }, ${others}`),
      roles: {},
      nodeServices: ["web"],
    };
  };
  const previous = { ...toProject("db: { networks: { a: { aliases: [sql] } } }"), images: {} };
  const kept = listOldNames({ previous, next: toProject(services) });
  expect(kept.flatMap(({ names }) => names)).toEqual(expected);
});
