import {
  listServiceEffects,
  type PartChange,
  type ProjectPart,
} from "../../../../hosting/compose/effects";
import type { Service } from "../../../../hosting/compose/model";
import { withRoles } from "../../../../hosting/release/record";
import { UNKNOWN } from "../../../../lib/provider/resourceType";
import { DEPENDS_ON_IMAGE, noEffects, type Effects } from "../../../../summary/effects";

const mount = (source: string, target = "/data") => [{ type: "volume", source, target }];
const DB: Service = { image: "postgres:16", volumes: mount("data") };
const WEB: Service = { image: "shop:1", volumes: mount("files") };
const LAST: ProjectPart = {
  services: { web: WEB, db: DB, migrate: { image: "shop:1" } },
  volumes: { data: { name: "shop_data" }, files: { name: "shop_files" } },
  images: {},
  __folder: "/srv/shop",
};
const withServices = (services: Record<string, Service>) => ({
  next: { ...LAST, services: { ...LAST.services, ...services } },
});
const DB_REPLACED = {
  actions: ["Replaces the service db."],
  interruptions: ["requests that need db can fail meanwhile"],
};
const DB_UPGRADED = {
  ...DB_REPLACED,
  risks: ["another image of db opens the data in shop_data, which no rollback undoes"],
};

function toRoles(other: Service) {
  const model = { name: "shop", services: { ...LAST.services, other } };
  return withRoles({ model, nodeServices: ["web"] }, { ended: ["migrate"] }).roles;
}

const UNCHANGED: PartChange = {
  last: LAST,
  next: LAST,
  onNodes: { last: ["web"], next: ["web"] },
  removed: [],
  roles: toRoles({}),
};

/** A release for the service `other`, which has the application's image and data. */
const releaseWorker = (restart: string, keys: Service = {}) => ({
  last: withServices({ other: { ...WEB, restart } }).next,
  ...withServices({ other: { ...WEB, restart, image: "shop:2" } }),
  roles: toRoles({ ...WEB, restart, ...keys }),
});
const OTHER_REPLACED = { actions: ["Replaces the service other."] };
const AFTER_NODES = { onNodes: { last: [], next: [] } };

test.each<[string, Partial<PartChange>, Partial<Effects>]>([
  ["nothing", {}, {}],
  ["a new version of the nodes", withServices({ web: { ...WEB, image: "shop:2" } }), {}],
  [
    "a key that Compose does not compare",
    withServices({ db: { ...DB, pull_policy: "never" } }),
    {},
  ],
  ["a new service", withServices({ cache: {} }), { actions: ["Adds the service cache."] }],
  [
    "a stopped service",
    { next: { ...LAST, stopped: ["db"] } },
    { actions: ["Starts the service db."] },
  ],
  [
    "a job",
    withServices({ migrate: { image: "shop:2" } }),
    { actions: ["Replaces the service migrate."] },
  ],
  [
    "a queue worker",
    releaseWorker("always"),
    {
      ...OTHER_REPLACED,
      notes: [
        "The update replaces other before the nodes, and undoes that if they reject the release.",
      ],
    },
  ],
  ["a job that nothing waits for", releaseWorker("on-failure"), OTHER_REPLACED],
  [
    "a queue worker that depends on the nodes",
    { ...releaseWorker("always", { links: ["web"] }), ...AFTER_NODES },
    {
      ...OTHER_REPLACED,
      notes: ["Because of depends_on, a new image stops other until the nodes have it."],
    },
  ],
  [
    "a proxy from the application's Dockerfile",
    { ...releaseWorker("always", { expose: ["80"] }), ...AFTER_NODES },
    {
      ...OTHER_REPLACED,
      interruptions: ["requests that need other can fail meanwhile"],
      notes: ["Because of depends_on, the update replaces other after the nodes."],
    },
  ],
  [
    "new content of a worker's secret",
    { ...releaseWorker("always"), next: { ...releaseWorker("always").last, stale: ["other"] } },
    {
      ...OTHER_REPLACED,
      notes: [
        "The update replaces other before the nodes, and undoes that if they reject the release.",
      ],
    },
  ],
  ["a command", withServices({ db: { ...DB, command: ["x"] } }), DB_REPLACED],
  ["a pulled image", { next: { ...LAST, outdated: ["db"] } }, DB_UPGRADED],
  [
    "a build",
    { next: { ...LAST, images: { db: UNKNOWN } } },
    { ...DB_UPGRADED, notes: [DEPENDS_ON_IMAGE] },
  ],
  [
    "another version of a database",
    withServices({ db: { ...DB, image: "postgres:17" } }),
    DB_UPGRADED,
  ],
  [
    "another version of a database with only the image's VOLUME",
    {
      last: withServices({ db: { image: "postgres:15" } }).next,
      ...withServices({ db: { image: "postgres:17" } }),
    },
    { ...DB_REPLACED, risks: [DB_UPGRADED.risks[0].replace("shop_data", "its anonymous volume")] },
  ],
  [
    "a removed service that is in the way",
    { removed: [{ name: "old", conflict: "db needs its port 1" }] },
    {
      actions: ["Removes the service old."],
      interruptions: [
        "old goes before the rollout, because db needs its port 1; requests that need old fail until the new version serves, and keep failing if the release is rejected",
      ],
    },
  ],
  [
    "a removed route",
    { onNodes: { last: ["web", "db"], next: ["web"] } },
    {
      ...DB_REPLACED,
      interruptions: [
        ...DB_REPLACED.interruptions,
        "the route of db returns 503 until the update ends, and stays down if a release in the same update is rejected",
      ],
    },
  ],
  [
    "a renamed volume",
    { next: { ...LAST, volumes: { ...LAST.volumes, files: { name: "shop_media" } } } },
    { risks: ["web no longer has the volume shop_files at /data; the data is not deleted"] },
  ],
  [
    "a removed service",
    { next: { ...LAST, services: { web: WEB } }, removed: [{ name: "db" }] },
    {
      actions: ["Removes the service db."],
      notes: ["db stays until the new version serves."],
      risks: ["db no longer has the volume shop_data at /data; the data is not deleted"],
    },
  ],
])("the effects of %s", (_what, change, expected) => {
  expect(listServiceEffects({ ...UNCHANGED, ...change })).toEqual({ ...noEffects(), ...expected });
});

describe.each([{ scale: 0 }, { deploy: { replicas: 0 } }])("a service with %j", (none) => {
  const idle: Service = { ...DB, ...none };
  test.each<[string, Service | undefined, Service, Partial<Effects>]>([
    ["is new", undefined, idle, {}],
    ["gets another image", idle, { ...idle, image: "postgres:17" }, {}],
    ["loses its volume", idle, { ...idle, volumes: [] }, {}],
    ["gets a container", idle, DB, { actions: ["Adds the service db."] }],
    ["had a container", DB, idle, DB_REPLACED],
  ])("%s", (_what, before, db, expected) => {
    const { web, migrate } = LAST.services;
    const last = { ...LAST, services: { web, migrate, ...(before && { db: before }) } };
    const effects = listServiceEffects({ ...UNCHANGED, last, ...withServices({ db }) });
    expect(effects).toEqual({ ...noEffects(), ...expected });
  });
});

test("a mounted image holds no data", () => {
  const volumes = [...DB.volumes!, { type: "image", source: "tools:1", target: "/tools" }];
  const { next: last } = withServices({ db: { ...DB, volumes } });
  const effects = listServiceEffects({ ...UNCHANGED, last });
  expect(effects).toEqual({ ...noEffects(), ...DB_REPLACED });
});
