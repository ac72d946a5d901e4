import { findDatabaseFolder } from "../../../../hosting/compose/sharedData";
import { listReadOnlyFileWarnings, isolateCopy } from "../../../../hosting/compose/copy";
import {
  pickOtherSections,
  parseModel,
  printModel,
  type ComposeModel,
} from "../../../../hosting/compose/model";
import { parseComposeWarnings } from "../../../../hosting/compose/read";
import { splitProject, withoutContainers } from "../../../../hosting/compose/split";

const needs = (name: string) => ({
  depends_on: { [name]: { condition: "service_healthy", required: true } },
});

test("a dollar sign stays the same when the model is read and written again", () => {
  const printed = '{"name":"shop","services":{"web":{"environment":{"PASSWORD":"a$$b$$$$c"}}}}';
  const model = parseModel(printed);
  expect(model.services.web.environment).toEqual({ PASSWORD: "a$b$$c" });
  expect(printModel(model)).toBe(printed);
});

const MODEL: ComposeModel = {
  name: "shop",
  services: {
    web: {
      build: { context: "/shop" },
      deploy: { replicas: 3 },
      environment: { PASSWORD: "secret" },
      networks: { default: null },
      volumes: [
        { type: "volume", source: "uploads", target: "/uploads" },
        { type: "bind", source: "/shop/src", target: "/src", read_only: true },
        { type: "volume", target: "/cache" },
        { type: "tmpfs", target: "/scratch", tmpfs: { size: "1048576" } },
      ],
      secrets: [{ source: "key" }, { source: "token", target: "/token" }],
      ...needs("db"),
    },
    db: {
      image: "postgres",
      container_name: "shop-database",
      networks: { default: null },
      ports: [{ target: 5432, published: "5432" }],
      volumes: [
        { type: "bind", source: "/shop/data", target: "/var/lib/postgresql/data" },
        { type: "bind", source: "/shop/init", target: "/docker-entrypoint-initdb.d" },
        { type: "volume", source: "backup", target: "/backup" },
      ],
    },
    worker: { image: "worker", ...needs("web") },
  },
  networks: { default: { name: "shop_default" } },
  volumes: { uploads: { name: "shop_uploads" }, backup: { name: "all-backups", external: true } },
  secrets: { key: { file: "/shop/key" }, token: { environment: "TOKEN" } },
};

test("a database's folder is recognized by its path, whatever the image is", () => {
  expect(findDatabaseFolder(MODEL, "db")).toBe("/var/lib/postgresql/data");
  expect(findDatabaseFolder(MODEL, "web")).toBeUndefined();
});

test("services that need the web service start after it", () => {
  const { before, after } = splitProject(MODEL, ["web"]);
  expect(Object.keys(before.services)).toEqual(["web", "db"]);
  expect(after?.services).toEqual({ worker: { image: "worker" } });
  expect(splitProject(before, ["web"]).after).toBeUndefined();
});

test("Compose pulls the image of the web service for its platform, and as often as the file says", () => {
  const web = { image: "shop", platform: "linux/amd64", pull_policy: "always" };
  expect(withoutContainers(web)).toMatchObject(web);
});

test("parts of the file that only Compose reads are passed on, without extensions", () => {
  const models = { llm: { model: "ai/smollm2" } };
  expect(pickOtherSections({ ...MODEL, models, "x-common": {} } as ComposeModel)).toEqual({
    models,
  });
});

test("the web service is scaled to 0, and keeps its dependencies, networks and volumes", () => {
  const { web } = MODEL.services;
  expect(withoutContainers(web)).toEqual({
    build: web.build,
    networks: web.networks,
    volumes: web.volumes,
    depends_on: web.depends_on,
    scale: 0,
  });
});

test("a copy shares no data, names and ports with the original", () => {
  const copy = isolateCopy({ ...MODEL, name: "try" }, () => "folder");
  expect(copy.volumes).toEqual({
    uploads: { name: "try_uploads" },
    backup: { name: "try_backup" },
    "db-var-lib-postgresql-data": { name: "try_db-var-lib-postgresql-data" },
  });
  expect(copy.networks).toEqual({ default: { name: "try_default" } });
  const { db } = copy.services;
  expect(db.volumes).toEqual([
    {
      type: "volume",
      source: "db-var-lib-postgresql-data",
      target: "/var/lib/postgresql/data",
    },
    { ...MODEL.services.db.volumes![1], read_only: true },
    MODEL.services.db.volumes![2],
  ]);
  expect(db).not.toHaveProperty("ports");
  expect(db).not.toHaveProperty("container_name");
  expect(db.networks).toEqual({ default: { aliases: ["shop-database"] } });
});

test("a copy drops the driver options of volumes and the subnets of networks", () => {
  const device = { type: "none", o: "bind", device: "/srv/data" };
  const copy = isolateCopy(
    {
      name: "try",
      services: {},
      volumes: { data: { name: "shop_data", driver: "local", driver_opts: device } },
      networks: {
        back: { name: "b", internal: true, ipam: { config: [{ subnet: "10.9.0.0/24" }] } },
      },
    },
    () => "folder",
  );
  expect(copy.volumes).toEqual({ data: { name: "try_data" } });
  expect(copy.networks).toEqual({ back: { name: "try_back", internal: true } });
});

test("a copy cannot write to a file of the original, and says so unless the file contains settings", () => {
  const mount = (source: string, target: string) => ({ type: "bind", source, target });
  const volumes = [
    mount("/shop/app.db", "/data/app.db"),
    mount("/shop/nginx.conf", "/etc/nginx/nginx.conf"),
    mount("/var/run/docker.sock", "/var/run/docker.sock"),
  ];
  const original = { name: "try", services: { web: { image: "shop", volumes } } };
  const copy = isolateCopy(original, (path) => (path.endsWith(".sock") ? "other" : "file"));
  expect(copy.services.web.volumes!.map(({ read_only }) => read_only)).toEqual([
    true,
    true,
    undefined,
  ]);
  expect(listReadOnlyFileWarnings(original, copy)).toEqual([
    expect.stringMatching(/^appProject: web can only read \/data\/app\.db .* \/shop\/app\.db/),
  ]);
});

test("a copy builds images of its own, also for services that share them", () => {
  const services = {
    web: { build: { context: "/shop" }, image: "shop" },
    worker: { image: "shop" },
    db: { image: "postgres" },
  };
  const copy = isolateCopy({ name: "try", services }, () => "folder").services;
  expect(Object.values(copy).map(({ image }) => image)).toEqual(["try-web", "try-web", "postgres"]);
});

test("Compose's warnings are shown, except for the obsolete key `version`", () => {
  const output = [
    'time="2026-12-20T10:00:00Z" level=warning msg="The \\"TOKEN\\" variable is not set. Defaulting to a blank string."',
    'time="2026-12-20T10:00:00Z" level=warning msg="/shop/compose.yaml: the attribute `version` is obsolete, it will be ignored"',
  ].join("\n");
  expect(parseComposeWarnings(output)).toEqual([
    'The "TOKEN" variable is not set. Defaulting to a blank string.',
  ]);
});
