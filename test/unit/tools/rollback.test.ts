import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RecordedResource } from "../../../lib/plan/stackState";
import { confirm } from "../../../tools/cli/command";
import rollback from "../../../tools/rollback";
import { runPulumi } from "../../../tools/stack/runPulumi";
import { Stack } from "../../../tools/stack/stack";
import { createContextFor } from "../../support/commandContext";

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
}));
jest.mock("../../../tools/stack/runPulumi", () => ({ runPulumi: jest.fn() }));
/** The images that exist after the last update, and the versions that have served. */
let mockResources: Partial<RecordedResource>[];
const stack = Object.assign(new Stack("dev"), {
  readResources: async () => mockResources.map((resource) => ({ urn: "", type: "", ...resource })),
});
const context = createContextFor(stack);
const releaseResource = (outputs: object) => ({ type: "lab:index:Release", outputs });

const readSettings = () => readFileSync(file, "utf8");

beforeEach(() => {
  mockResources = [
    { urn: "Image::webapp", outputs: { repoDigest: "sha256:new" } },
    releaseResource({ image: "sha256:new", __previous: { image: "sha256:old" } }),
  ];
  writeFileSync(join(mockProject, "Pulumi.yaml"), "name: shop\n");
  writeFileSync(file, SETTINGS);
  jest.spyOn(console, "log").mockImplementation();
});
afterAll(() => rmSync(mockProject, { recursive: true }));

test("the settings change only after the confirmation, so aborting at the prompt leaves nothing", async () => {
  const seen: Record<string, string[]> = {};
  jest.mocked(runPulumi).mockImplementation(async ([command, ...args]) => {
    const other = args[args.indexOf("--config-file") + 1];
    seen[command] = [readSettings(), command === "preview" ? readFileSync(other, "utf8") : ""];
    return "";
  });
  jest.mocked(confirm).mockImplementation(async () => {
    seen.question = [readSettings()];
    return true;
  });
  expect(await rollback.run({ yes: false }, [], context)).toBe(0);
  const pinned = expect.stringContaining('shop:rollback: \'{"image":"sha256:old"}\'') as string;
  expect(seen).toEqual({ preview: [SETTINGS, pinned], question: [SETTINGS], up: [pinned, ""] });
});

test("if the user declines, the settings are unchanged", async () => {
  jest.mocked(confirm).mockResolvedValue(false);
  expect(await rollback.run({ yes: false }, [], context)).toBe(1);
  expect(readSettings()).toBe(SETTINGS);
});

test("an invalid pin is refused with the command that removes it", async () => {
  writeFileSync(file, `${SETTINGS}  shop:rollback: yesterday\n`);
  await expect(rollback.run({ yes: true }, [], context)).rejects.toThrow(
    /^rollback: got "yesterday", .* npx pulumi config rm rollback/,
  );
});

test("after a failed rollback, the next one goes further back", async () => {
  const __previous = { image: "sha256:old" };
  const older = { image: "sha256:older" };
  mockResources = [releaseResource({ image: "sha256:new", __previous, __older: [older] })];
  await rollback.run({ yes: true }, [], context);
  await rollback.run({ yes: true }, [], context);
  expect(readSettings()).toContain('{"image":"sha256:older"}');
});

test("after a failed update of one service, that service is rolled back, and one without a record keeps its image", async () => {
  const id = (name: string) => `sha256:${name.repeat(12)}`;
  const versionOf = (web: string, api?: string) => ({
    image: id(web),
    ...(api && { services: { api: { image: id(api) } } }),
  });
  const { image, services } = versionOf("b", "c");
  const __previous = versionOf("a");
  mockResources = [
    {
      type: "lab:index:ComposeServices",
      outputs: {
        __project: "shop",
        __web: "web",
        __others: ["api"],
        webImage: id("b"),
        services: { web: { image: "registry/web" }, api: {} },
      } as object,
    },
    { outputs: { imageName: "shop-api", repoDigest: id("d") } },
    releaseResource({ image, __settings: { services }, __previous }),
  ];
  jest.mocked(confirm).mockResolvedValue(true);
  await rollback.run({ yes: false }, [], context);
  const [c, d] = ["c", "d"].map((name) => name.repeat(12));
  expect(confirm).toHaveBeenLastCalledWith(`Roll back api from version ${d} to ${c}?`);
  expect(readSettings()).toContain(JSON.stringify({ services, image }));

  // The next time, only the version without a record of `api` is left.
  await rollback.run({ yes: false }, [], context);
  expect(readSettings()).toContain(JSON.stringify({ ...__previous, services }));
});
