/** The fallback Docker provider takes over a stack that the official provider has deployed. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { container } from "../../../../lib/provider/containers/container";
import { network, volume } from "../../../../tools/offline/docker-provider/immutable";
import { defineComposeImage } from "../../../../hosting/resources/composeImage";
import type { ResourceType } from "../../../../lib/provider/resourceType";

const labels = [{ label: "dynamic-scaling-lab.id", value: "1f" }];
const subnet = { gateway: "10.9.8.1", ipRange: "10.9.8.224/27", subnet: "10.9.8.0/24" };

let mockImages: string[] = [];
jest.mock("../../../../hosting/compose/outdated", () => ({
  readLocalImageId: async (name: string) => (mockImages.includes(name) ? "sha256:1" : undefined),
}));

/** What a program declares, and the inputs that the official provider 5.2.0 records for it. */
const cases: Record<string, [ResourceType<object>, object, object]> = {
  network: [
    network,
    { name: "x-heig", driver: "bridge", ipamConfigs: [subnet], labels },
    {
      __defaults: ["ipamDriver"],
      ipamDriver: "default",
      name: "x-heig",
      driver: "bridge",
      ipamConfigs: [{ __defaults: [], ...subnet }],
      labels: [{ __defaults: [], ...labels[0] }],
    },
  ],
  "volume with a generated name": [volume, {}, { __defaults: ["name"], name: "logs-1a2b3c4" }],
  container: [
    container,
    {
      name: "x-s1",
      image: "sha256:a1",
      hostname: "s1",
      envs: ["TAG=s1"],
      labels,
      memory: 128,
      memorySwap: 128,
      restart: "unless-stopped",
      destroyGraceSeconds: 5,
      ports: [{ internal: 3000, external: 4000, ip: "127.0.0.1" }],
      networksAdvanced: [{ name: "x-heig", ipv4Address: "10.9.8.11", aliases: ["s1"] }],
      capabilities: { drops: ["ALL"], adds: ["CAP_KILL"] },
      healthcheck: { tests: ["CMD", "true"], interval: "1s", timeout: "1s", startPeriod: "0s" },
      volumes: [{ containerPath: "/var/log/lab", volumeName: "x-logs" }],
    },
    {
      __defaults: ["containerReadRefreshTimeoutMilliseconds", "networkMode", "removeVolumes"],
      containerReadRefreshTimeoutMilliseconds: 15000,
      networkMode: "bridge",
      removeVolumes: true,
      start: true,
      mustRun: true,
      waitTimeout: 60,
      name: "x-s1",
      image: "sha256:a1",
      hostname: "s1",
      envs: ["TAG=s1"],
      memory: 128,
      memorySwap: 128,
      restart: "unless-stopped",
      destroyGraceSeconds: 5,
      labels: [{ __defaults: [], ...labels[0] }],
      ports: [
        {
          __defaults: ["protocol"],
          protocol: "tcp",
          internal: 3000,
          external: 4000,
          ip: "127.0.0.1",
        },
      ],
      networksAdvanced: [
        { __defaults: [], name: "x-heig", ipv4Address: "10.9.8.11", aliases: ["s1"] },
      ],
      capabilities: { __defaults: [], drops: ["ALL"], adds: ["CAP_KILL"] },
      healthcheck: {
        __defaults: ["startInterval"],
        startInterval: "0s",
        tests: ["CMD", "true"],
        interval: "1s",
        timeout: "1s",
        startPeriod: "0s",
      },
      volumes: [{ __defaults: [], containerPath: "/var/log/lab", volumeName: "x-logs" }],
    },
  ],
};

test.each(Object.entries(cases))("a %s stays as it is", async (_, [type, declared, recorded]) => {
  // With `ignoreChanges`, Pulumi declares the recorded inputs again.
  for (const news of [declared, recorded]) {
    expect(await type.diff!(recorded, await type.check!(news, recorded))).toEqual({});
  }
});

test("a container stays after a refresh of the official provider", async () => {
  const [, declared, recorded] = cases.container;
  const news = await container.check!(declared as never, recorded as never);
  expect(await container.diff!({ ...recorded, networkMode: "x-heig" } as never, news)).toEqual({});
});

test.each([
  ["stays, so a database does not start again", "d1", ["shop-db"], false],
  ["is built again after a change of its files", "d2", ["shop-db"], true],
  ["is built again if the engine does not have it", "d1", [], true],
])("the image of a service in a compose file %s", async (_, digest, images, changes) => {
  mockImages = images;
  const recorded = {
    imageName: "shop-db",
    build: { context: "db", contextDigest: "d1", dockerfile: "db/Dockerfile" },
  };
  const declared = { imageName: "shop-db", build: { context: "/shop/db" }, files: [digest] };
  const diff = await defineComposeImage().diff!(recorded as never, declared as never);
  expect(Object.keys(diff).length > 0).toBe(changes);
});

test("Pulumi.yaml stays valid without the line of docker", () => {
  const text = readFileSync("Pulumi.yaml", "utf8").replace(/^.*: docker, .*\n/m, "");
  const providers = [{ name: "lab", path: "./plugins/lab" }];
  expect(parse(text)).toMatchObject({ plugins: { providers } });
});
