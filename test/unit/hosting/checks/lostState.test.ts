/** What `start` says about the files of a site whose state is lost. */
import * as pulumi from "@pulumi/pulumi";
import { compareWithLostSite } from "../../../../hosting/checks/lostState";
import type { Service } from "../../../../hosting/compose/model";
import type { DeclaredLab } from "../../../../lib/checks/host";
import { preflight } from "../../../../lib/checks/preflight";
import { PROJECT_LABEL } from "../../../../lib/engine/labels";
import { planTopology } from "../../../../lib/plan/planTopology";
import { parseStackState } from "../../../../lib/state/stackState";
import { LAB } from "../../../support/data/labConfig";

const LOST = "shop-ha is running, but the state of stack test does not record it.";
const UNSET = 'The "PASSWORD" variable is not set.';
const WEB: Service = { image: "shop", environment: { KEY: "s3cret", MODE: "live" } };
const DB: Service = { image: "postgres", environment: { PASSWORD: "s3cret" } };

let mockHasImages = true;
let mockOriginalChanges: [string, string[]][] = [];
const mockNodeLabels = { [PROJECT_LABEL]: "shop" };

jest.mock("../../../../lib/checks/inspectHost", () => ({ inspectHost: async () => ({}) }));
jest.mock("../../../../lib/checks/checkDockerProvider", () => ({
  checkDockerProvider: async () => [],
}));
jest.mock("../../../../lib/checks/lostState", () => ({
  refuseLostState: () => Promise.reject(new Error(LOST)),
}));
jest.mock("../../../../hosting/checks/originals", () => ({
  readFirstDeployment: () => ({}),
  compareOriginals: async () => new Map(mockOriginalChanges),
}));
jest.mock("../../../../lib/engine/connect", () => {
  const Labels = {
    "com.docker.compose.project": "shop",
    "com.docker.compose.project.config_files": "-",
    "com.docker.compose.service": "db",
  };
  const inspect = (name: string) => ({
    Config:
      name === "db"
        ? { Image: "postgres", Env: ["PATH=/bin", "PASSWORD=s3cret", "no_proxy=db"] }
        : { Labels: mockNodeLabels, Env: ["PATH=/bin", "KEY=s3cret", "MODE=live"] },
    HostConfig: {},
    Mounts: [],
    State: { Running: true },
  });
  const image = { Config: { Env: ["PATH=/bin"] } };
  const docker = {
    getContainer: (name: string) => ({ inspect: async () => inspect(name) }),
    getImage: () => ({ inspect: async () => (mockHasImages ? image : undefined) }),
    listContainers: async () => [{ Id: "db", Labels }],
  };
  return { connectDocker: () => docker };
});

beforeEach(() => {
  mockHasImages = true;
  mockOriginalChanges = [];
});
afterEach(() => jest.restoreAllMocks());

function declare(services: Record<string, Service>, name = "shop"): DeclaredLab {
  const topology = planTopology(LAB);
  const compose = { folder: "/srv/shop", model: { name, services }, service: "web" };
  Object.assign(topology.app, { compose, node: { service: services.web } });
  return { config: LAB, topology };
}

async function listDifferences(services: Record<string, Service>) {
  const [problem = ""] = await compareWithLostSite(declare(services));
  return problem.match(/(?<=^ {2}).*/gm) ?? [];
}

test.each<[string, Record<string, Service>, string[]]>([
  ["the same files", { web: WEB, db: DB }, []],
  [
    "an added variable",
    { web: WEB, db: { ...DB, environment: { ...DB.environment, A: "1" } } },
    [],
  ],
  [
    "an empty password",
    { web: WEB, db: { ...DB, environment: { PASSWORD: "" } } },
    ["db: environment.PASSWORD"],
  ],
  [
    "a default value on the nodes",
    { web: { ...WEB, environment: { KEY: "s3cret", MODE: "test" } }, db: DB },
    ["web: environment.MODE"],
  ],
  [
    "a line that an env file has lost",
    { web: { ...WEB, environment: { MODE: "live" } }, db: DB },
    ["web: environment.KEY"],
  ],
  ["a lost profile", { web: WEB }, ["db: the service is missing"]],
])("the differences with %s", async (_, services, expected) => {
  expect(await listDifferences(services)).toEqual(expected);
});

test("the variables of a deleted image do not count as lost", async () => {
  mockHasImages = false;
  expect(await listDifferences({ web: WEB, db: DB })).toEqual([]);
});

test("what the next deployment would refuse in an original container is listed once", async () => {
  mockOriginalChanges = [["db", ["restart", "image"]]];
  const db = { ...DB, image: "postgres:18" };
  expect(await listDifferences({ web: WEB, db })).toEqual(["db: image, restart"]);
});

test("a lost project name is reported, because the site would get empty volumes", async () => {
  expect(await compareWithLostSite(declare({ web: WEB, db: DB }, "clone"))).toEqual([
    expect.stringContaining("restore COMPOSE_PROJECT_NAME=shop in /srv/shop/.env"),
  ]);
});

test("the refusal for a lost state has the differences and the warnings, but no value", async () => {
  const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  const lab = declare({ web: WEB, db: { ...DB, environment: { PASSWORD: "" } } });
  const planner = {
    plan: planTopology,
    checkFiles: () => ({ problems: [], warnings: [UNSET] }),
    inspect: jest.fn(),
    compareWithLostSite,
  };
  const refusal = await preflight(lab, parseStackState([], "test"), planner).catch(String);
  expect(refusal).toContain("db: environment.PASSWORD\n");
  expect(refusal).toContain(LOST);
  expect(refusal).not.toMatch(/s3cret|up -d/);
  expect(warn.mock.calls).toEqual([[UNSET]]);
});
