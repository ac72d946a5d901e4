import type { StoredResource } from "../../../lib/state/stackExport";
import { formatKept } from "../../../resources/keptVolumes";
import cleanCommand from "../../../tools/clean";
import { writeStackConfig } from "../../../tools/stack/stackConfig";
import { Stack } from "../../../tools/stack/stack";
import { createContextFor } from "../../support/mocks/commandContext";

const removed: string[] = [];
/** Names of images and volumes that a container uses. */
let used: string[] = [];
const VERSIONS = ["dev.current", "dev.previous", "dev.previous.api"];
/** Volume names by label filter. */
let mockVolumes: Record<string, string[]>;
/** The stack in the label of each volume. */
let mockCreators: Record<string, string>;
let mockPrefix: string;
let mockResources: StoredResource[];
let mockMounts: Map<string, { source: string }[]>;
const removable = (name: string) => ({
  remove: async () => {
    if (used.includes(name)) throw Object.assign(new Error("in use"), { statusCode: 409 });
    removed.push(name);
  },
});

jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    listContainers: async () => [{ Id: "s1", NetworkSettings: { Networks: {} } }],
    listNetworks: async () => [{ Id: "unrecorded" }, { Id: "recorded" }],
    getContainer: (name: string) => ({
      ...removable(name),
      inspect: async () => ({ Config: { Labels: {} }, State: { Status: "exited" } }),
      stop: async () => undefined,
    }),
    getNetwork: removable,
    listImages: async () => [],
    listVolumes: async ({ filters }: { filters: { label: string[] } }) => ({
      Volumes: (mockVolumes[filters.label[0]] ?? []).map((Name) => ({ Name })),
    }),
    getImage: removable,
    getVolume: (name: string) => ({
      ...removable(name),
      inspect: async () => ({ Labels: { "dynamic-scaling-lab.stack": mockCreators[name] } }),
    }),
  }),
}));
jest.mock("../../../tools/repair", () => ({ repair: async () => undefined }));
jest.mock("../../../tools/stack/stackConfig", () => ({
  readSetting: (_stack: string, key: string) => ({ namePrefix: mockPrefix, rollback: {} })[key],
  writeStackConfig: jest.fn(),
}));
const mockIds = new Set<string>();
const destroy = jest.fn<Promise<void>, Parameters<Stack["destroy"]>>(async () => undefined);
const stack = Object.assign(new Stack("dev"), {
  destroy,
  readResources: async () => mockResources,
  readState: async () => ({
    labels: new Map([["shop-ha", [{ label: "dynamic-scaling-lab.role", value: "balancer" }]]]),
    mounts: mockMounts,
    release: {
      __imageName: "shop-lab-webapp:dev",
      __previous: { image: "1", services: { api: { image: "2" } } },
    },
    ids: mockIds,
    labId: "1f",
    images: ["webapp", "ha", "base"].map((image) => `shop-lab-${image}:dev`),
  }),
});

const clean = (options: object) =>
  cleanCommand.run(
    { yes: true, certificates: false, volumes: false, ...options },
    [],
    createContextFor(stack),
  );

beforeEach(() => {
  jest.mocked(writeStackConfig).mockClear();
  removed.length = 0;
  used = [];
  mockPrefix = "shop-";
  mockResources = [];
  mockMounts = new Map();
  mockVolumes = {
    "dynamic-scaling-lab.id=1f": ["logs"],
  };
  mockCreators = { "shop-heig-certificates": "dev", "blog-heig-certificates": "blog" };
  destroy.mockClear();
  mockIds.clear();
  for (const id of ["recorded", "handMade"]) mockIds.add(id);
  jest.spyOn(console, "log").mockImplementation();
});

test("without a terminal, clean removes nothing, and names the complete command", async () => {
  const { isTTY } = process.stdin;
  process.stdin.isTTY = false;
  await expect(clean({ yes: false })).rejects.toThrow(/npx scaling-lab clean --yes --stack dev$/);
  await expect(clean({ yes: false, certificates: true, volumes: true })).rejects.toThrow(
    /images, all rollback versions, certificates and .*THE DATA.*\n.*clean --yes --certificates --volumes --stack dev$/,
  );
  process.stdin.isTTY = isTTY;
  expect(destroy).not.toHaveBeenCalled();
});

test("after an interruption, what still runs keeps its images and volumes", async () => {
  destroy.mockRejectedValueOnce(new Error("interrupted"));
  await expect(clean({})).rejects.toThrow(
    /^interrupted\n.*npx scaling-lab clean --yes --stack dev$/,
  );
  expect(removed).toEqual([]);
  expect(writeStackConfig).not.toHaveBeenCalled();
});

test("clean unpins a rollback, because its images are removed", async () => {
  await clean({});
  expect(writeStackConfig).toHaveBeenCalledWith("dev", "rollback", undefined);
});

test("clean does not say that it keeps what it removes", async () => {
  const kept = ["logs", "shop-heig-certificates"].map((name) => formatKept(`the volume ${name}`));
  destroy.mockImplementationOnce(async (options) => {
    for (const message of kept) {
      const diagnosticEvent = { severity: "info", urn: "lab:index:HandMadeNodes::x", message };
      options!.onEvent!({ diagnosticEvent } as never);
    }
  });
  await clean({});
  const printed = jest.mocked(console.log).mock.calls.map(([line]) => line as string);
  expect(printed.filter((line) => kept.includes(line))).toEqual([kept[1]]);
});

test("certificates are removed only with --certificates", async () => {
  await clean({});
  expect(removed).not.toContain("shop-heig-certificates");
  await clean({ certificates: true });
  expect(removed).toContain("shop-heig-certificates");
});

test("an undeployed namePrefix does not make clean remove the images and certificates of another site", async () => {
  mockPrefix = "blog-";
  mockMounts.set("shop-ha", [{ source: "shop-heig-closed" }, { source: "shop-heig-certificates" }]);
  mockMounts.set("mail", [{ source: "blog-heig-certificates" }]);
  await clean({ certificates: true });
  expect(removed.filter((name) => name.startsWith("blog-"))).toEqual([]);
  expect(removed).toContain("shop-heig-certificates");
  expect(removed).toContain("shop-lab-webapp:dev.previous");
});

test.each(["aws:route53/record:Record", "docker:index/volume:Volume"])(
  "clean refuses a stack to which the user has added a %s",
  async (type) => {
    const urn = `urn:pulumi:dev::lab::${type}::keep`;
    mockResources = [{ urn, type, custom: true }];
    await expect(clean({})).rejects.toThrow(`npx pulumi destroy --stack dev --exclude '${urn}'`);
    expect(destroy).not.toHaveBeenCalled();
  },
);

test("an image in use is kept, and the others are removed", async () => {
  used = ["shop-lab-webapp:dev.current"];
  await clean({});
  const others = ["dev", ...VERSIONS.slice(1)].map((name) => `webapp:${name}`);
  others.push("ha:dev", "base:dev");
  const expected = [...others.map((name) => `shop-lab-${name}`), "logs"];
  expect(removed).toEqual(expect.arrayContaining(expected));
  expect(removed).not.toContain("shop-lab-webapp:dev.current");
});

test("the base image stays for another checkout whose balancer uses the same images", async () => {
  used = ["shop-lab-ha:dev"];
  await clean({});
  expect(removed).not.toContain("shop-lab-base:dev");
});

test("what a first update has created but not recorded is removed before the rest", async () => {
  mockIds.delete("handMade");
  destroy.mockImplementationOnce(async () => {
    removed.push("all others");
  });
  await clean({});
  expect(removed.slice(0, 3)).toEqual(["s1", "unrecorded", "all others"]);
});

test("after a rename and destroy, clean names the certificates that it cannot attribute", async () => {
  mockCreators["shop-heig-certificates"] = "earlier";
  await clean({ certificates: true });
  expect(removed).not.toContain("shop-heig-certificates");
  expect(console.log).toHaveBeenCalledWith(expect.stringContaining("stack earlier has created it"));
});
