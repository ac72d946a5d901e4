/** Anonymous volumes: which project owns them, which ones a service continues to use, and who may share them. */
import { resolve } from "node:path";
import type Docker from "dockerode";
import { planVolumes } from "../../../../hosting/checks/anonymousVolumes";
import { hasRecordedNodes, listShareable } from "../../../../hosting/checks/imageVolumes";
import { checkProjectName } from "../../../../hosting/checks/projectName";
import type { Service } from "../../../../hosting/compose/model";
import { COMPOSE_LABEL } from "../../../../hosting/compose/nodeModel";
import { listProjectVolumes } from "../../../../hosting/compose/anonymousVolumes";
import {
  classifyVolumes,
  nameRecord,
  type VolumeNames,
} from "../../../../hosting/compose/volumeRecord";
import { RECORD_LABEL, VOLUMES_LABEL } from "../../../../lib/engine/labels";
import { readHostingState } from "../../../../hosting/state";
import { parseStackState, type RecordedResource } from "../../../../lib/state/stackState";
import { checkImageVolumes } from "../../../../hosting/resources/composeVolumes";

type ListedVolume = Parameters<typeof classifyVolumes>[0][number];

let mockContainers: Docker.ContainerInfo[] = [];
let mockVolumes: ListedVolume[] = [];
let mockImageVolumes = {};

jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getImage: () => ({ inspect: async () => ({ Config: { Volumes: mockImageVolumes } }) }),
    listVolumes: async () => ({ Volumes: mockVolumes }),
    listContainers: async ({ filters }: { filters: { label: string[] } }) =>
      mockContainers.filter(({ Labels }) => {
        // Nodes have a label of their own with the user's project.
        const isNode = Labels["com.docker.compose.project"] === "shop-nodes";
        const owner = isNode ? "dynamic-scaling-lab" : "com.docker.compose";
        return filters.label[0] === `${owner}.project=shop`;
      }),
  }),
}));

const [first, second] = ["1", "2"].map((digit) => digit.repeat(64));
const OF_PROJECT = { [COMPOSE_LABEL]: "shop" };

const container = (project: string, service: string, volumes: VolumeNames, oneoff = "False") =>
  ({
    Names: [`/${project}-${service}-1`],
    Labels: {
      [COMPOSE_LABEL]: project,
      "com.docker.compose.service": service,
      "com.docker.compose.oneoff": oneoff,
    },
    Mounts: Object.entries(volumes).map(([Destination, Name]) => ({ Destination, Name })),
  }) as unknown as Docker.ContainerInfo;
const original = (volumes: VolumeNames, service = "web") => container("shop", service, volumes);
const node = (volumes: VolumeNames) => container("shop-nodes", "s1", volumes);
const record = (name: string, volumes: VolumeNames) => ({
  Name: nameRecord("shop", name),
  Labels: { ...OF_PROJECT, [RECORD_LABEL]: name, [VOLUMES_LABEL]: JSON.stringify(volumes) },
});
const ANONYMOUS = [first, second].map((Name) => ({ Name, Labels: null }));

describe("the data of a project", () => {
  test.each<[string, ListedVolume, boolean]>([
    ["an anonymous volume of Docker 20", { Name: first, Labels: null }, true],
    ["one of Docker 23", { Name: first, Labels: { "com.docker.volume.anonymous": "" } }, true],
    ["a volume that a node got", { Name: "shop_x-s1-data", Labels: OF_PROJECT }, true],
    ["a volume with the name of a node and a path", { Name: "s3-data", Labels: null }, false],
    ["one with exactly a node's name", { Name: "shop_x-s1-data", Labels: {} }, false],
    ["one of another project", { Name: "s1-data", Labels: { [COMPOSE_LABEL]: "blog" } }, false],
    ["one of another program", { Name: first, Labels: { owner: "backup" } }, false],
  ])("%s, mounted by a node", async (_, volume, belongsToProject) => {
    mockContainers = [node({ "/data": volume.Name })];
    mockVolumes = [volume];
    expect(await listProjectVolumes("shop")).toEqual(belongsToProject ? [volume.Name] : []);
  });

  test("has no external volume, whatever its labels or a record say", async () => {
    mockContainers = [node({ "/data": first, "/files": "shop_files" })];
    const kept = record("s1", { "/data": first });
    mockVolumes = [...ANONYMOUS, { Name: "shop_files", Labels: OF_PROJECT }, kept];
    expect(await listProjectVolumes("shop", [first, "shop_files"])).toEqual([kept.Name]);
  });

  test("has the recorded volumes without a container, but not those of `docker compose run`", async () => {
    mockContainers = [container("shop", "web", { "/data": second }, "True")];
    const kept = record("s1", { "/data": first, "/files": "removed" });
    mockVolumes = [...ANONYMOUS, kept];
    expect(await listProjectVolumes("shop")).toEqual([kept.Name, first]);
  });

  test("the state names the external volumes, even in its older format", () => {
    const volumes = { a: { name: "s3-data", external: true }, b: { name: "shop_b" } };
    const services = { volumes, services: { web: {} }, __web: "web" };
    const resources = [
      { urn: "", type: "lab:index:ComposeProject", outputs: { externalVolumes: ["media"] } },
      { urn: "", type: "lab:index:ComposeServices", outputs: services },
    ];
    expect(
      readHostingState(parseStackState(resources as RecordedResource[], "dev")).externalVolumes,
    ).toEqual(["media", "s3-data"]);
  });
});

describe("the anonymous volumes of the services", () => {
  interface Situation {
    containers?: Docker.ContainerInfo[];
    nodes?: Docker.ContainerInfo[];
    volumes?: ListedVolume[];
    /** The service that the nodes ran in the last update. */
    web?: string;
  }
  function plan({ containers = [], nodes = [], volumes = [], web }: Situation) {
    const model = { name: "shop", services: { web: {}, admin: {} } };
    const app = { compose: { model, service: "web" } };
    const lab = { config: { namePrefix: "x-" }, topology: { app } };
    const host = { recorded: { services: web && { project: "shop", web } } };
    const classified = classifyVolumes([...ANONYMOUS, ...volumes], "shop");
    return planVolumes(lab as never, host as never, { containers, nodes, volumes: classified });
  }
  const [FIRST, SECOND] = [first, second].map((name) => ({ "/files": name }));
  const RECORDED = [record("s1", FIRST)];

  test.each<[string, Situation, VolumeNames]>([
    ["those of the original container in a migration", { containers: [original(FIRST)] }, FIRST],
    [
      "no volume that the file names, and no cache",
      { containers: [original({ "/files": "shop_files", "/tmp": first })] },
      {},
    ],
    [
      "its own, although `docker compose up` has started another container",
      { containers: [original(SECOND)], nodes: [node(FIRST)], web: "web" },
      FIRST,
    ],
    ["the recorded ones after `docker rm`", { volumes: RECORDED, web: "web" }, FIRST],
    [
      "the recorded ones, although `docker compose up` has started another container",
      { containers: [original(SECOND)], volumes: RECORDED, web: "web" },
      FIRST,
    ],
    ["the recorded ones after `destroy`", { volumes: RECORDED }, FIRST],
    ["none that the user has removed", { volumes: [record("s1", { "/files": "removed" })] }, {}],
    [
      "without a record, those of the original container",
      { containers: [original(FIRST)], web: "web" },
      FIRST,
    ],
    [
      "without a record, the newer one that an earlier version gave it",
      {
        containers: [original(FIRST)],
        volumes: [{ Name: "shop_x-s1-files", Labels: OF_PROJECT }],
        web: "web",
      },
      { "/files": "shop_x-s1-files" },
    ],
    [
      "those of another service, if appService chooses it",
      { containers: [original(SECOND)], nodes: [node(FIRST)], volumes: RECORDED, web: "admin" },
      SECOND,
    ],
  ])("the first node gets %s", (_, situation, expected) => {
    const { chosen, problems, warnings } = plan(situation);
    expect([chosen.s1, problems, warnings]).toEqual([expected, [], []]);
  });

  test("an update writes the records that are missing, and only those", () => {
    const site = { containers: [original(SECOND, "admin")], nodes: [node(FIRST)], web: "web" };
    expect(plan(site).unrecorded).toEqual({ s1: FIRST, "admin.1": SECOND });
    const volumes = [...RECORDED, record("admin.1", SECOND)];
    expect(plan({ ...site, volumes }).unrecorded).toBeUndefined();
  });

  test("a new site is refused if a container and the record have different volumes", () => {
    expect(plan({ containers: [original(SECOND)], volumes: RECORDED }).problems).toEqual([
      expect.stringMatching(`${first}, .*rm --force shop-web-1; .*rm shop_s1.volume-record$`),
    ]);
  });

  test("a service of a site keeps the volume that Docker Compose gave it, with a warning", () => {
    const volumes = [record("admin.1", FIRST)];
    expect(plan({ containers: [original(SECOND, "admin")], volumes, web: "web" })).toMatchObject({
      unrecorded: { "admin.1": SECOND },
      problems: [],
      warnings: [expect.stringContaining(first)],
    });
  });
});

describe("a VOLUME of the image", () => {
  const DATA = { "/data": first };
  interface Site {
    count?: number;
    isSet?: boolean;
    replicas?: number;
    /** Names of the nodes in the state. */
    deployed?: string[];
    volumes?: VolumeNames;
  }

  test.each<[string, Site, string[] | "all" | undefined]>([
    ["one node", { count: 1, isSet: true }, undefined],
    ["the default number of nodes", {}, []],
    ["the default after a migration", { volumes: DATA }, []],
    ["the default after one node", { deployed: ["s1"], volumes: DATA }, []],
    ["a number that the user has set", { isSet: true }, "all"],
    ["replicas in the compose file", { replicas: 2 }, "all"],
    ["more nodes for a known volume", { isSet: true, deployed: ["s1"], volumes: DATA }, ["/data"]],
    ["nodes that ran without a volume", { isSet: true, deployed: ["s1", "s2"] }, []],
    ["the default after several nodes", { deployed: ["s1", "s2"], volumes: DATA }, []],
  ])("what may be shared with %s", (_, site, expected) => {
    const { count = 2, deployed = [], isSet, replicas, volumes = {} } = site;
    const model = { services: { web: { deploy: { replicas } } } };
    const backend = {
      app: { compose: { model, service: "web" } },
      config: { nodeCount: count, set: new Set(isSet ? ["nodeCount"] : []) },
      nodes: ["s1", "s2"].slice(0, count).map((name) => ({ name })),
      service: "",
    } as never;
    const addresses = new Map(deployed.map((name) => [name, ""]));
    const recorded = { addresses, services: { web: "web" } };
    const shareable = listShareable(backend, hasRecordedNodes(backend, recorded as never), volumes);
    expect(shareable).toEqual(expected);
  });

  test.each<[string, string, Service, string[], boolean]>([
    ["a new one", "/data", {}, [], true],
    ["an accepted one", "/data/", {}, ["/data"], false],
    ["a cache", "/var/cache", {}, [], false],
    [
      "one that the file lists",
      "/data/",
      { volumes: [{ type: "volume", target: "/data" }] },
      [],
      false,
    ],
  ])("the check of the services, with %s", async (_, path, web, allowed, isRefused) => {
    mockImageVolumes = { [path]: {} };
    const inputs = { services: { web }, images: {}, __project: "shop", __web: "web" };
    const checked = checkImageVolumes({ ...inputs, __shareable: { web: allowed } });
    if (isRefused) await expect(checked).rejects.toThrow(/VOLUME \/data.*nodeCount 1.*- \/data$/);
    else await expect(checked).resolves.toBeUndefined();
  });
});

test.each<[string, { appProject?: string; folder?: string; volumes?: string[] }, number]>([
  ["a folder with another name", {}, 1],
  ["a copy", { appProject: "staging" }, 0],
  ["another application, whose folder is still there", { folder: resolve("lib") }, 0],
  ["a project without data", { volumes: [] }, 0],
])("a project with another name: %s", async (_, situation, problems) => {
  const { appProject = "", folder = "/srv/gone", volumes = ["shop_files"] } = situation;
  mockContainers = [];
  mockVolumes = volumes.map((Name) => ({ Name, Labels: OF_PROJECT }));
  const lab = {
    config: { appProject },
    topology: { app: { compose: { model: { name: "new" } } } },
  };
  const host = { recorded: { services: { folder, project: "shop" } } };
  const refused = await checkProjectName(lab as never, host as never);
  expect(refused).toHaveLength(problems);
  if (problems > 0)
    expect(refused[0]).toContain("write this line into the compose file: name: shop;");
});
