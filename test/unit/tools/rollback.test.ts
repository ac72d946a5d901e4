import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HostingState } from "../../../hosting/state";
import type { Version } from "../../../lib/settings/version";
import type { RecordedResource } from "../../../lib/state/stackState";
import { confirm, promptUser } from "../../../tools/cli/command";
import rollback from "../../../tools/rollback";
import { listEarlierPorts } from "../../../tools/rollback/choices";
import { inspectLab, type SiteInventory } from "../../../tools/site/inventory";
import { runPulumi } from "../../../tools/stack/runPulumi";
import { Stack } from "../../../tools/stack/stack";
import { createContextFor } from "../../support/mocks/commandContext";

const mockProject = mkdtempSync(join(tmpdir(), "rollback-"));
const file = join(mockProject, "Pulumi.dev.yaml");
const SETTINGS = 'config:\n  shop:nodeCount: "3"\n';

jest.mock("../../../tools/setup/paths", () => ({
  ...jest.requireActual<object>("../../../tools/setup/paths"),
  get project() {
    return mockProject;
  },
}));
jest.mock("../../../tools/cli/command", () => ({
  ...jest.requireActual<object>("../../../tools/cli/command"),
  confirm: jest.fn(),
  promptUser: jest.fn(),
}));
jest.mock("../../../tools/stack/runPulumi", () => ({ runPulumi: jest.fn() }));
jest.mock("../../../tools/site/inventory", () => ({
  ...jest.requireActual<object>("../../../tools/site/inventory"),
  inspectLab: jest.fn(),
}));
/** Ids of the images that the engine does not have. */
let mockRemoved: string[];
jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({ inspect: async () => ({ Config: { Env: ["MODE=a"] } }) }),
    getImage: (image: string) => ({
      inspect: async () => (mockRemoved.includes(image) ? undefined : { Created: 0 }),
    }),
  }),
}));
/** The images that exist after the last update, and the versions that have served. */
let mockResources: Partial<RecordedResource>[];
const stack = Object.assign(new Stack("dev"), {
  readResources: async () => mockResources.map((resource) => ({ urn: "", type: "", ...resource })),
});
const context = createContextFor(stack);
const releaseResource = (outputs: object) => ({ type: "lab:index:Release", outputs });

const readSettings = () => readFileSync(file, "utf8");

const id = (version: number) => `sha256:${String(version).repeat(12)}`;

/** @param nodes the version of each node */
function setRunning(nodes: Record<string, number>, worker?: number): void {
  const toContainer = ([name, version]: [string, number]) => {
    return {
      name,
      image: id(version).slice(7),
      role: "backend",
      origin: "pulumi",
      state: "running",
    };
  };
  const site = {
    containers: Object.entries(nodes).map(toContainer),
    services: worker ? [toContainer(["worker", worker])] : [],
  };
  jest.mocked(inspectLab).mockResolvedValue(site as unknown as SiteInventory);
}

/** The image of the last update, whether or not that has succeeded. */
const builtResource = (version: number) => ({
  urn: "Image::webapp",
  outputs: { imageName: "shop", repoDigest: id(version) },
});

// Version 2 is the last release.
beforeEach(() => {
  mockResources = [
    builtResource(2),
    releaseResource({
      image: id(2),
      __settings: { workers: { worker: id(2) } },
      __previous: { image: id(1) },
    }),
  ];
  mockRemoved = [1, 2, 3].map(id);
  setRunning({ s1: 2 });
  writeFileSync(join(mockProject, "Pulumi.yaml"), "name: shop\n");
  writeFileSync(file, SETTINGS);
  jest.mocked(runPulumi).mockReset();
  jest.spyOn(console, "log").mockImplementation().mockClear();
  jest.spyOn(console, "error").mockImplementation();
});
afterAll(() => rmSync(mockProject, { recursive: true }));

test("the settings change only after the update, so that not even a kill leaves the pin behind", async () => {
  const seen: Record<string, string[]> = {};
  jest.mocked(runPulumi).mockImplementation(async ([command, ...args]) => {
    seen[command] = [readSettings(), readFileSync(args[args.indexOf("--config-file") + 1], "utf8")];
    return "";
  });
  expect(await rollback.run({ yes: true }, [], context)).toBe(0);
  const pinned = `${SETTINGS}  shop:rollback: '{"image":"${id(1)}"}'\n`;
  expect(seen).toEqual({ up: [SETTINGS, pinned] });
  expect(readSettings()).toBe(pinned);
});

test("if the user declines, or the update fails, the settings are unchanged", async () => {
  jest.mocked(confirm).mockResolvedValue(false);
  expect(await rollback.run({ yes: false }, [], context)).toBe(1);
  jest.mocked(runPulumi).mockRejectedValueOnce(new Error("unhealthy"));
  await expect(rollback.run({ yes: true }, [], context)).rejects.toThrow("unhealthy");
  expect(readSettings()).toBe(SETTINGS);
});

test.each<[Record<string, number>, number, string]>([
  [{ s1: 2, s2: 2 }, 2, "the nodes from 222222222222 to 111111111111"],
  [{}, 2, "the nodes from 222222222222 to 111111111111"],
  [{ s1: 2, s2: 3 }, 2, "the nodes from 333333333333 to 222222222222"],
  [{ s1: 1, s2: 2 }, 2, "the nodes from 222222222222 to 111111111111"],
  [{ s1: 1, s2: 1 }, 1, "the nodes from 222222222222 to 111111111111"],
  [{ s1: 2, s2: 2 }, 3, "worker from 333333333333 to 222222222222"],
])("with the nodes %j and worker %d, it rolls back %s", async (nodes, worker, expected) => {
  setRunning(nodes, worker);
  await rollback.run({ yes: true }, [], context);
  expect(console.log).toHaveBeenCalledWith(`\nThis rolls back:\n  ${expected}\n`);
});

test("an update that fails after it has recorded the version leaves the pin", async () => {
  jest.mocked(runPulumi).mockImplementation(async () => {
    mockResources = [releaseResource({ image: id(1), __previous: { image: id(2) } })];
    throw new Error("cancelled");
  });
  await expect(rollback.run({ yes: true }, [], context)).rejects.toThrow("cancelled");
  expect(stack.readSetting("rollback")).toEqual({ image: id(1) });
});

test("the result does not name a service that has kept its image", async () => {
  setRunning({ s1: 3 }, 3);
  await rollback.run({ yes: true }, [], context);
  expect(console.log).toHaveBeenCalledWith(
    "\nRolled back:\n  the nodes from 333333333333 to 222222222222",
  );
});

test("half a deployment of an abandoned version is undone, not finished", async () => {
  mockResources = [
    builtResource(3),
    releaseResource({ image: id(2), __previous: { image: id(3) } }),
  ];
  setRunning({ s1: 3, s2: 2 });
  await rollback.run({ yes: true }, [], context);
  expect(stack.readSetting("rollback")).toEqual({ image: id(2) });
});

test("the first version has nothing to go back to", async () => {
  mockResources[1] = releaseResource({ image: id(2) });
  await expect(rollback.run({ yes: true }, [], context)).rejects.toThrow("no previous version");
});

test("after a failed update of one service, that service is rolled back, and one without a record keeps its image", async () => {
  const services = { api: { image: id(5) } };
  mockResources = [
    releaseResource({ image: id(2), __settings: { services }, __previous: { image: id(1) } }),
  ];
  setRunning({ s1: 2, "api.1": 6 });
  await rollback.run({ yes: true }, [], context);
  expect(stack.readSetting("rollback")).toEqual({ image: id(2), services });

  setRunning({ s1: 2, "api.1": 5 });
  await rollback.run({ yes: true }, [], context);
  expect(stack.readSetting("rollback")).toEqual({ image: id(1), services });
});

test.each([
  [{ port: 80, services: { api: { port: 90 } } }, []],
  [{ port: 81 }, [{ service: "web", port: 81 }]],
  [{ port: 80, services: { api: { port: 91 } } }, [{ service: "api", port: 91 }]],
])("before the confirmation, the version %j names the ports %j", (version, expected) => {
  const release = { __settings: { port: 80, services: { api: { port: 90 } } } };
  const state = { release, services: { web: "web" } } as unknown as HostingState;
  expect(listEarlierPorts(version as Version, state)).toEqual(expected);
  expect(listEarlierPorts(version as Version, { ...state, services: undefined })).toEqual([]);
});

const readPrinted = () => jest.mocked(console.log).mock.calls.join("\n");

/** Runs `rollback` in a terminal, where the user gives this answer and confirms. */
async function answerInTerminal(answer: string): Promise<number | void> {
  const { isTTY } = process.stdin;
  process.stdin.isTTY = true;
  jest.mocked(promptUser).mockResolvedValueOnce(answer);
  jest.mocked(confirm).mockResolvedValue(true);
  try {
    return await rollback.run({ yes: false }, [], context);
  } finally {
    process.stdin.isTTY = isTTY;
  }
}

describe.each<[string, Partial<RecordedResource>[]]>([
  ["a new image", [builtResource(3)]],
  [
    "a change of the compose file",
    [
      builtResource(2),
      { type: "lab:index:ComposeRelease", outputs: { __parts: ["released", ""] } as object },
      {
        type: "lab:index:ComposeServices",
        outputs: {
          done: "rejected",
          __project: "shop",
          __web: "web",
          services: { web: {} },
        } as object,
      },
    ],
  ],
])("after the rejection of %s", (_, resources) => {
  beforeEach(() => {
    mockResources = [...resources, mockResources[1]];
  });

  test("the serving version stays, and a second rollback goes further back", async () => {
    expect(await rollback.run({ yes: true }, [], context)).toBe(0);
    expect(readPrinted()).toMatch(/nothing to undo[^]*run this command again/);
    expect(runPulumi).not.toHaveBeenCalled();
    expect(stack.readSetting("rollback")).toMatchObject({ image: id(2) });

    expect(await rollback.run({ yes: true }, [], context)).toBe(0);
    expect(stack.readSetting("rollback")).toMatchObject({ image: id(1) });
  });

  test("half of it is undone", async () => {
    setRunning({ s1: 2, s2: 3 });
    await rollback.run({ yes: true }, [], context);
    expect(readPrinted()).toContain("from 333333333333 to 222222222222");
  });

  test.each([
    ["", undefined],
    ["1", id(1)],
  ])("the answer %j in a terminal pins the image %s", async (answer, image) => {
    expect(await answerInTerminal(answer)).toBe(0);
    expect(stack.readSetting("rollback")?.image).toBe(image);
  });

  test("a site that is down is started with the last good release", async () => {
    setRunning({});
    expect(await rollback.run({ yes: true }, [], context)).toBe(0);
    expect(runPulumi).toHaveBeenCalledWith(expect.arrayContaining(["up"]), expect.anything());
    expect(stack.readSetting("rollback")).toMatchObject({ image: id(2) });
  });
});

test.each([
  ["a rejected value", { MODE: "b" }, 2],
  ["the released value", { MODE: "a" }, 1],
  ["a secret, or a routed service", { KEY: { secure: "v1:x" }, api: { MODE: "b" } }, 1],
])("if appEnv has %s", async (_, appEnv, version) => {
  writeFileSync(file, `${SETTINGS}  shop:appEnv: ${JSON.stringify(appEnv)}\n`);
  await rollback.run({ yes: true }, [], context);
  expect(stack.readSetting("rollback")).toMatchObject({ image: id(version) });
});

describe("after a release that has changed only a variable", () => {
  beforeEach(() => {
    const __outsideImage = { kind: "variables", names: ["web.environment"] };
    mockResources[1] = releaseResource({
      image: id(2),
      __previous: { image: id(1) },
      __outsideImage,
    });
  });

  test("nothing changes, and the output names the step that works", async () => {
    expect(await rollback.run({ yes: true }, [], context)).toBe(1);
    expect(readPrinted()).toMatch(/web\.environment[^]*git revert[^]*choose it in a terminal/);
    expect(await answerInTerminal("")).toBe(1);
    expect(runPulumi).not.toHaveBeenCalled();
    expect(readSettings()).toBe(SETTINGS);
  });

  test("a version that the user chooses is restored", async () => {
    expect(await answerInTerminal("1")).toBe(0);
    expect(stack.readSetting("rollback")).toMatchObject({ image: id(1) });
  });

  test("after a later rejection, a second rollback goes further back", async () => {
    mockResources[0] = builtResource(3);
    for (const version of [2, 1]) {
      expect(await rollback.run({ yes: true }, [], context)).toBe(0);
      expect(stack.readSetting("rollback")).toMatchObject({ image: id(version) });
    }
  });

  test("half of a later release is still undone", async () => {
    setRunning({ s1: 2, s2: 3 });
    expect(await rollback.run({ yes: true }, [], context)).toBe(0);
  });
});

describe("if the engine has lost an image", () => {
  const { isTTY } = process.stdin;
  const history = {
    image: id(3),
    __settings: { services: { api: { image: id(6) } }, workers: { worker: id(8) } },
    __previous: { image: id(2), services: { api: { image: id(5) } }, workers: { worker: id(7) } },
    __older: [{ image: id(1), services: { api: { image: id(4) } } }],
  };
  beforeEach(() => {
    mockResources = [releaseResource({ ...history, __imageName: "shop:dev" })];
    setRunning({ s1: 3, "api.1": 6 }, 8);
    jest.mocked(promptUser).mockReset();
    process.stdin.isTTY = true;
  });
  afterAll(() => {
    process.stdin.isTTY = isTTY;
  });

  test.each([
    ["the nodes", 2],
    ["api", 5],
  ])("of %s, --yes refuses at once, and takes no older version", async (service, version) => {
    mockRemoved = [id(version)];
    await expect(rollback.run({ yes: true }, [], context)).rejects.toThrow(
      new RegExp(`${id(version).slice(7)} of ${service}.*git revert.*\\n.*another version`),
    );
    expect(runPulumi).not.toHaveBeenCalled();
  });

  test("the list marks that version, and the user can still choose an older one", async () => {
    mockRemoved = [id(2)];
    jest.mocked(promptUser).mockResolvedValueOnce("").mockResolvedValueOnce("2");
    jest.mocked(confirm).mockResolvedValue(true);
    await expect(rollback.run({ yes: false }, [], context)).rejects.toThrow("git revert");
    expect(console.log).toHaveBeenCalledWith(expect.stringContaining("222222222222 (removed)"));
    expect(await rollback.run({ yes: false }, [], context)).toBe(0);
    expect(stack.readSetting("rollback")).toMatchObject({ image: id(1) });
  });

  test("of every version, nothing is offered", async () => {
    mockRemoved = [id(1), id(2)];
    await expect(rollback.run({ yes: false }, [], context)).rejects.toThrow(
      /git revert.*npx pulumi up --stack dev$/,
    );
    expect(promptUser).not.toHaveBeenCalled();
  });

  test("on a site that is rolled back, the advice ends the rollback", async () => {
    writeFileSync(file, `${SETTINGS}  shop:rollback: '{"image":"${id(3)}"}'\n`);
    mockRemoved = [id(2)];
    await expect(rollback.run({ yes: true }, [], context)).rejects.toThrow(
      /git revert.*config rm rollback/,
    );
  });

  test("of a worker, the nodes are still rolled back", async () => {
    mockRemoved = [id(7)];
    expect(await rollback.run({ yes: true }, [], context)).toBe(0);
  });

  test("on a Swarm, the registry may have it", async () => {
    mockResources = [releaseResource(history)];
    mockRemoved = [id(2)];
    expect(await rollback.run({ yes: true }, [], context)).toBe(0);
  });
});
