/** Data that only an original container has: what the switch refuses, and which containers a release keeps. */
import type Docker from "dockerode";
import {
  checkLeftData,
  planOriginalRemoval,
  type ProjectData,
} from "../../../../hosting/checks/leftData";
import type { Volume } from "../../../../hosting/compose/model";

/** As `docker diff` prints them, but a folder ends with a slash. */
let mockChanges: string[] = [];

jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({
      async changes() {
        // Instead of `null`, dockerode returns its bytes.
        if (mockChanges.length === 0) return Buffer.from("null");
        return mockChanges.map((line) => {
          return { Kind: "CAD".indexOf(line[0]), Path: line.slice(2).replace(/\/$/, "") };
        });
      },
      async infoArchive({ path }: { path: string }) {
        const isFolder = mockChanges.some((line) => line.slice(2) === `${path}/`);
        const stat = Buffer.from(JSON.stringify({ mode: isFolder ? 2 ** 31 + 0o755 : 0o644 }));
        return {
          resume: () => ({ headers: { "x-docker-container-path-stat": stat.toString("base64") } }),
        };
      },
    }),
  }),
}));

const replica = (number: number, mounts: Record<string, string> = {}) =>
  ({
    Names: [`/shop-web-${number}`],
    Labels: { "com.docker.compose.project": "shop", "com.docker.compose.service": "web" },
    Mounts: Object.entries(mounts).map(([Destination, Name]) => ({ Destination, Name })),
  }) as unknown as Docker.ContainerInfo;

const toProject = (containers: Docker.ContainerInfo[], volumes: Volume[] = []): ProjectData => ({
  model: { name: "shop", services: { web: { volumes } } },
  containers,
  volumes: { anonymous: new Set(["first", "second"]) },
  chosen: { s1: { "/data": "first" } },
});

beforeEach(() => {
  mockChanges = [];
});

test.each<[string, string[], string[]]>([
  ["uploads", ["C /app/", "A /app/uploads/2024/", "A /app/uploads/2024/cat.png"], ["/app/uploads"]],
  ["two places", ["C /app/db.sqlite3", "A /app/media/a"], ["/app/db.sqlite3", "/app/media"]],
  ["compiled Python", ["A /usr/lib/python3/dist-packages/server/files/a.pyc"], []],
  ["no change", [], []],
  ["empty folders", ["A /app/uploads/", "A /app/uploads/2024/"], []],
  ["a deleted database", ["D /app/seed.db"], []],
  ["mount points", ["A /app/mounted.db", "A /app/media/", "A /app/media/avatars/"], []],
  ["what programs write when they start", ["A /run/nginx.pid", "A /var/cache/files/1"], []],
])("the writable layer with %s", async (_, changes, paths) => {
  mockChanges = changes;
  const containers = [replica(1, { "/app/mounted.db": "", "/app/media/avatars": "avatars" })];
  const problems = await checkLeftData(containers, toProject(containers));
  expect(
    problems.flatMap((text) => /would not have: (.+?);/.exec(text)![1].split(" and ")),
  ).toEqual(paths);
  const { removable } = await planOriginalRemoval(containers, toProject(containers));
  expect(removable).toEqual(paths.length > 0 ? [] : ["shop-web-1"]);
});

test("the error has no command that would copy a database without its write-ahead log", async () => {
  mockChanges = ["A /app/shop.db", "A /app/shop.db-wal"];
  const [problem] = await checkLeftData([replica(1)], toProject([replica(1)]));
  expect(problem).toContain("/app/shop.db; to keep it, copy it into a folder");
  expect(problem).not.toContain("docker cp");
});

test("a mount in the compose file allows the switch, but no release deletes what may be the only copy", async () => {
  mockChanges = ["A /app/uploads/cat.png"];
  const project = toProject(
    [replica(1)],
    [{ type: "volume", source: "files", target: "/app/uploads/" }],
  );
  expect(await checkLeftData(project.containers, project)).toEqual([]);
  expect(await planOriginalRemoval(project.containers, project)).toEqual({
    removable: [],
    warnings: [expect.stringMatching(/shop-web-1:\/app\/uploads.*docker rm shop-web-1$/)],
  });
});

test.each<[string, Record<string, string>, boolean]>([
  ["its own volume", { "/data": "second" }, true],
  ["its own cache", { "/var/cache": "second" }, false],
  ["a named volume", { "/data": "shop_data" }, false],
])("a second replica with %s", async (_, mounts, isRefused) => {
  const containers = [replica(1, { "/data": "first" }), replica(2, mounts)];
  const project = toProject(containers);
  expect(await checkLeftData(containers, project)).toEqual(
    isRefused ? [expect.stringMatching(/at \/data, .*, second; .*docker stop shop-web-2$/)] : [],
  );
  expect(await checkLeftData([containers[0]], project)).toEqual([]);
  const { removable } = await planOriginalRemoval(containers, project);
  expect(removable).toEqual(isRefused ? [] : ["shop-web-1", "shop-web-2"]);
});
