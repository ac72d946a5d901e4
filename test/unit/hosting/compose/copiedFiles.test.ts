/** Secrets from variables and inline configs. e2e/hosting/release/slow/copiedFiles.test.ts deploys them. */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type Docker from "dockerode";
import { findStaleContainers } from "../../../../hosting/checks/staleCopies";
import { listCopiedFiles } from "../../../../hosting/compose/copiedFiles";
import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import { readComposeSources } from "../../../../hosting/compose/sources";
import { planCopies } from "../../../../hosting/release/copies";
import { withRoles } from "../../../../hosting/release/record";
import { labelRenewals } from "../../../../hosting/resources/renewCopies";
import { archiveOf } from "../../../../lib/engine/archive";
import { formatUnattended } from "../../../../lib/pulumi/unattended";
import { listChangedSources } from "../../../../summary/sources";

const mockGetArchive = jest.fn();
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getContainer: () => ({ getArchive: mockGetArchive }) }),
}));

const secrets = [{ source: "key" }];
const depends_on = { migrate: { condition: "service_completed_successfully", required: true } };
const model: ComposeModel = {
  name: "shop",
  services: {
    web: { image: "shop", secrets, depends_on },
    worker: { image: "shop", secrets, restart: "always" },
    migrate: { image: "flyway", secrets },
    db: { image: "postgres", secrets, restart: "always" },
    unknown: { image: "redis", secrets },
  },
  secrets: { key: { environment: "KEY" }, certificate: { file: "/certificate.pem" } },
  configs: { sender: { content: "shop@example.com" }, level: { environment: "LEVEL" } },
};
const withKey = (KEY?: string) => ({ model, variables: KEY === undefined ? undefined : { KEY } });

const containerOf = (service: string, labels = {}) =>
  ({
    Id: service,
    Names: [`/shop-${service}-1`],
    Labels: {
      "com.docker.compose.project": "shop",
      "com.docker.compose.service": service,
      ...labels,
    },
  }) as unknown as Docker.ContainerInfo;

test.each<[Service, Record<string, string>]>([
  [{ secrets }, { "/run/secrets/key": "1" }],
  [{ secrets: [{ source: "key", target: "token" }] }, { "/run/secrets/token": "1" }],
  [{ secrets: [{ source: "key", target: "/etc/token" }] }, { "/etc/token": "1" }],
  [{ configs: [{ source: "sender" }] }, { "/sender": "shop@example.com" }],
  [{ secrets: [{ source: "certificate" }], configs: [{ source: "level" }] }, {}],
])("Compose copies into %j: %j", (service, expected) => {
  const project = { ...withKey("1"), model: { ...model, services: { service } } };
  const files = listCopiedFiles(project, "service").map(({ content, target }) => [target, content]);
  expect(Object.fromEntries(files)).toEqual(expected);
});

describe("a container is stale", () => {
  const COPIED = "2027-01-04T21:22:00Z";
  const WRITTEN = "2027-01-04T21:22:00.25Z";

  async function respondWith(content: string | undefined, mtime: string) {
    if (content === undefined) throw Object.assign(new Error("no such file"), { statusCode: 404 });
    const headers = { "x-docker-container-path-stat": btoa(JSON.stringify({ mtime })) };
    return Object.assign(Readable.from([await buffer(archiveOf("key", content))]), { headers });
  }

  // prettier-ignore
  test.each([
    // The case, the container's file, the released and the wanted value, and the result.
    ["with the old value",                  "1",       COPIED,  "1",       "2",       true],
    ["after an interrupted update",         "2",       COPIED,  "1",       "1",       true],
    ["with an older state",                 "1",       COPIED,  undefined, "2",       true],
    ["not because of an older state",       "1",       COPIED,  undefined, "1",       false],
    ["not if it was recreated manually",    "2",       COPIED,  "1",       "2",       false],
    ["not if it has rewritten the file",    "1+",      WRITTEN, "1",       "1",       false],
    ["if the rewritten file has changed",   "1+",      WRITTEN, "1",       "2",       true],
    ["not if it has deleted the file",      undefined, COPIED,  "1",       "1",       false],
    ["if the value is no longer empty",     undefined, COPIED,  "",        "2",       true],
    ["not with the image's file for none",  "default", COPIED,  "",        "",        false],
    ["not if the variable is unset",        "1",       COPIED,  "1",       undefined, false],
  ])("%s", async (_case, held, mtime, released, wanted, isStale) => {
    mockGetArchive.mockImplementation(() => respondWith(held, mtime));
    const found = await findStaleContainers([containerOf("db")], withKey(wanted), withKey(released));
    expect(found.map(({ name }) => name)).toEqual(isStale ? ["shop-db-1"] : []);
  });
});

describe("the plan for a new value", () => {
  const next = withRoles({ model, nodeServices: ["web"] });
  const plan = (released?: string, held?: Record<string, string>) => {
    const [file] = listCopiedFiles(withKey("2"), "db");
    const containers =
      held &&
      Object.entries(held).map(([service, text]) => {
        return { id: service, name: service, service, files: [{ ...file, held: text }] };
      });
    const previous = { ...next, ...withKey(released), images: {} };
    return planCopies({ previous, next }, withKey("2"), containers);
  };
  afterEach(() => jest.restoreAllMocks());

  test("replaces only the workers and jobs that have the old one", () => {
    const held = { web: "1", migrate: "1", db: "1", unknown: "1" };
    expect(plan("1", held).renewed).toEqual(["migrate"]);
    expect(plan("1", { ...held, worker: "1" }).renewed).toEqual(["worker", "migrate"]);
  });

  test("compares with the state in a review", () => {
    expect(plan("1").renewed).toEqual(["worker", "migrate"]);
    expect(plan("2").renewed).toEqual([]);
    expect(plan(undefined).renewed).toEqual([]);
  });

  test("returns to the recorded value, or else to that of the workers", () => {
    const held = { worker: "of the worker", db: "of the database" };
    expect(plan("1", held).change.previous!.variables).toEqual({ KEY: "1" });
    expect(plan(undefined, held).change.previous!.variables).toEqual({ KEY: "of the worker" });
  });

  test("is recorded, except by an unattended update", () => {
    expect(plan("1", {}).change.next.variables).toEqual({ KEY: "2" });
    jest.replaceProperty(process, "env", formatUnattended({ outdated: [], selected: [] }));
    expect(plan("1", {}).change.next.variables).toEqual({ KEY: "1" });
  });
});

test("only a stale service gets a new label, and keeps it in later updates", () => {
  const { worker, db } = labelRenewals(model, ["worker"], []);
  expect(db).toEqual(model.services.db);
  expect(worker).not.toEqual(model.services.worker);
  const containers = [containerOf("worker", worker.labels)];
  expect(labelRenewals(model, [], containers).worker).toEqual(worker);
  expect(labelRenewals(model, ["worker"], containers).worker).not.toEqual(worker);
});

test.each([
  ["1", "2", ["secrets.key"]],
  ["1", "1", []],
  // An older state has no digest of the value.
  [undefined, "1", []],
])("the cause of a change from %s to %s is %j", (before, after, causes) => {
  const read = (key?: string) => readComposeSources({ folder: "/shop", ...withKey(key) });
  expect(listChangedSources(read(before), read(after))).toEqual(causes);
});
