/** The effects of a changed compose file. */
import {
  countRestarts,
  listChangedVolumes,
  listVolumeWarnings,
  type Replaceable,
} from "../../../../hosting/compose/changes";
import { listOutdated } from "../../../../hosting/compose/outdated";
import { withoutProgress } from "../../../../hosting/compose/run";
import { checkComposeVersion } from "../../../../hosting/compose/version";

describe("a dependency with `restart: true` restarts the web service", () => {
  const needs = (restart: boolean) => ({ condition: "service_started", required: true, restart });
  const web = { depends_on: { php: needs(true), db: needs(false) } };
  const networks = { front: { name: "front" }, back: { name: "back" } };
  const last: Replaceable = {
    services: { web, php: { image: "php", networks: { front: null } }, db: { image: "db" } },
    networks,
    images: {},
  };
  test.each<[string, Partial<Replaceable>, object]>([
    ["not without a change", {}, {}],
    ["if the definition changes", { services: { ...last.services, php: {} } }, { php: 1 }],
    ["if a new image was built", { images: { php: "sha256:2" } }, { php: 1 }],
    ["if a new image was pulled", { outdated: ["php"] }, { php: 1 }],
    ["if it gets new content of a secret", { stale: ["php"] }, { php: 1 }],
    ["if the service has stopped", { stopped: ["php"] }, { php: 1 }],
    [
      "if its network gets a new name",
      { networks: { ...networks, front: { name: "x" } } },
      { php: 1 },
    ],
    [
      "if its network changes",
      { networks: { ...networks, front: { name: "front", internal: true } } },
      { php: 1 },
    ],
    [
      "not if another network changes",
      { networks: { ...networks, back: { name: "back", internal: true } } },
      {},
    ],
    ["not with a service without `restart`", { outdated: ["db"] }, {}],
  ])("%s", (_what, change, expected) => {
    expect(countRestarts([web], { ...last, ...change }, last)).toEqual(expected);
  });

  test("once for each change", () => {
    const counted = { ...last, __restarts: { php: 1 } };
    expect(countRestarts([web], last, counted)).toEqual({ php: 1 });
    expect(countRestarts([web], { ...last, stopped: ["php"] }, counted)).toEqual({ php: 2 });
    expect(countRestarts([web], last, undefined)).toEqual({});
  });
});

test("Compose keeps a volume whose settings have changed", () => {
  const olds = { a: { name: "a" }, b: { name: "b", driver: "local" }, c: { name: "c" } };
  const options = { driver_opts: { type: "nfs" } };
  const news = { a: { name: "a", ...options }, b: olds.b, c: { name: "d", ...options }, e: olds.a };
  expect(listChangedVolumes(olds, news)).toEqual(["a"]);
});

test("an update warns about volumes that the compose file no longer declares", () => {
  const declare = (...names: string[]) =>
    Object.fromEntries(names.map((name) => [name, { name: `shop_${name}` }]));
  expect(listVolumeWarnings(declare("files", "uploads"), declare("files", "media"))).toEqual([
    expect.stringContaining("volume shop_uploads "),
  ]);
});

test("a service is outdated if its image tag has moved to another image", () => {
  const services = {
    web: { image: "shop" },
    db: { image: "postgres" },
    api: { build: { context: "." }, image: "api" },
    worker: { image: "api" },
  };
  const container = (service: string, ImageID: string, image = ImageID) => ({
    ImageID,
    Labels: {
      "com.docker.compose.project": "shop",
      "com.docker.compose.service": service,
      "com.docker.compose.image": image,
    },
  });
  const find = (containers: object[], nodes: object[]) => {
    const listed = { containers, nodes: { web: nodes } } as Parameters<typeof listOutdated>[1];
    const digests = { shop: ["2"], postgres: ["2", "amd64", "arm64"], api: ["2"] };
    return listOutdated({ name: "shop", services }, listed, digests);
  };
  expect(find([container("db", "1")], [container("s1", "2"), container("s2", "1")])).toEqual([
    "web",
    "db",
  ]);
  expect(find([container("db", "2"), container("worker", "1")], [])).toEqual([]);
  // With containerd's store, the engine and Compose can have different ids for one image.
  expect(find([container("db", "3", "2")], [])).toEqual([]);
  // The index is new. Only a different manifest for this platform makes the service outdated.
  expect(find([container("db", "1", "amd64")], [])).toEqual([]);
  expect(find([container("db", "1", "earlier-amd64")], [])).toEqual(["db"]);
});

test("an error shows the reason and not the progress", () => {
  const progress = " Container shop-migration-1  Recreate\n Network shop_default  Created\n";
  const reason = `service "migration" didn't complete successfully: exit 1`;
  expect(withoutProgress(progress + reason)).toBe(reason);
  expect(withoutProgress(progress)).toBe(progress);
});

test.each([
  ["2.9.0", true],
  ["2.23.0", true],
  ["2.23.1", false],
  ["2.26.1", false],
  ["5.5.0", false],
])("Docker Compose %s is too old: %s", (version, isRefused) => {
  const reason = `Docker Compose ${version} is too old, expected 2.23.1 or newer; to install`;
  const expected = expect.stringMatching(`${reason} .* run: npx scaling-lab setup$`) as string;
  expect(checkComposeVersion(version)).toEqual(isRefused ? [expected] : []);
});
