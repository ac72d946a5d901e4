/** How commands choose their stack, and how often they run Pulumi for it. */
import "../../../support/mocks/noStackFiles";
import { connectDocker } from "../../../../lib/engine/connect";
import { createContext } from "../../../../tools/cli/context";
import { inspectLab } from "../../../../tools/site/inventory";
import { findLab } from "../../../../tools/site/lab";
import { StackChooser } from "../../../../tools/stack/chooser";
import { runPulumi } from "../../../../tools/stack/runPulumi";
import { Stack } from "../../../../tools/stack/stack";
import start from "../../../../tools/start";

jest.mock("../../../../tools/stack/runPulumi", () => ({ runPulumi: jest.fn() }));
jest.mock("../../../../tools/setup", () => ({ setUp: async () => undefined }));
jest.mock("../../../../tools/launcher/findCli", () => ({ findCli: () => "pulumi" }));
jest.mock("../../../../tools/site/inventory", () => ({ inspectLab: jest.fn() }));
jest.mock("../../../../lib/checks/readCluster", () => ({ readCluster: async () => undefined }));

const STACKS = [
  { name: "second", current: true },
  { name: "third", current: false },
];
const BALANCER = { id: "1a2b", name: "ha", role: "balancer", origin: "pulumi", state: "running" };

let stacks: typeof STACKS;
let resources: object[];
/** The commands that Pulumi has run, such as `up` or `stack export`. */
let commands: string[];

beforeEach(() => {
  stacks = STACKS;
  resources = [{ urn: "", type: "pulumi:pulumi:Stack", outputs: { url: "http://127.0.0.1:80" } }];
  commands = [];
  jest.mocked(runPulumi).mockImplementation(async ([command, action]) => {
    commands.push(command === "stack" ? `stack ${action}` : command);
    return JSON.stringify(action === "ls" ? stacks : { deployment: { resources } });
  });
  const inventory = { stack: "second", containers: [BALANCER], relays: [] };
  jest.mocked(inspectLab).mockResolvedValue(inventory as never);
  jest.spyOn(console, "log").mockImplementation();
});
afterEach(() => jest.restoreAllMocks());

test.each([
  ["the stack of --stack", STACKS, "third", "third"],
  ["the selected stack, without --stack", STACKS, undefined, "second"],
  ["the stack dev, if there are no stacks", [], undefined, "dev"],
])("npm start uses %s", async (_, existing, requested, name) => {
  stacks = existing;
  expect(await new StackChooser(requested).choose({ canCreate: true })).toMatchObject({ name });
});

test("an unknown stack is refused", async () => {
  await expect(new StackChooser("fourth").choose({ canCreate: true })).rejects.toThrow(
    "--stack: got fourth, expected one of the existing stacks: second, third",
  );
});

test("--site chooses among the sites of a program", async () => {
  const type = "lab:index:LoadBalancedSite";
  resources = ["shop", "blog"].map((url) => ({ type, urn: `${type}::${url}`, outputs: { url } }));
  const readAddresses = async (site?: string) =>
    (await new StackChooser(undefined, site).choose()).readAddresses();
  expect(await readAddresses("blog")).toEqual({ url: "blog" });
  await expect(readAddresses()).rejects.toThrow("--site: got nothing, expected one of shop, blog");
});

test("start exports the state once before the repair, and once after the update", async () => {
  await start.run({ verbose: false }, [], createContext(start));
  expect(commands).toEqual(["stack ls", "stack export", "refresh", "up", "stack export"]);
});

describe("the refresh before start", () => {
  function mockRefresh(refresh: () => Promise<string>): void {
    const runOther = jest.mocked(runPulumi).getMockImplementation()!;
    jest
      .mocked(runPulumi)
      .mockImplementation((args) => (args[0] === "refresh" ? refresh() : runOther(args)));
  }

  test.each([false, true])("is printed only with --verbose: %s", async (verbose) => {
    mockRefresh(async () => "Refreshing (second):\nResources:\n    ~ 1 updated\n");
    await start.run({ verbose }, [], createContext(start));
    expect(jest.mocked(console.log).mock.calls.join().includes("Refreshing")).toBe(verbose);
  });

  test("does not run on a Swarm until that has a quorum", async () => {
    resources.push({ urn: "", type: "lab:index:SwarmService", outputs: {} });
    jest
      .spyOn(connectDocker(), "listServices")
      .mockRejectedValueOnce(new Error("The swarm does not have a leader."))
      .mockResolvedValue([]);
    const run = () => start.run({ verbose: false }, [], createContext(start));
    await expect(run()).rejects.toThrow(/^nothing was changed.* does not have a leader/);
    expect(commands).not.toContain("refresh");
    await run();
    expect(commands).toContain("refresh");
  });

  test("needs no Swarm if the first deployment has failed before any service", async () => {
    resources.push({ urn: "", type: "lab:index:SwarmWebApp", outputs: {} });
    jest.spyOn(connectDocker(), "listServices").mockRejectedValue(new Error("not a swarm manager"));
    await start.run({ verbose: false }, [], createContext(start));
    expect(commands).toContain("refresh");
  });

  test("shows its error", async () => {
    mockRefresh(() => Promise.reject(new Error("incorrect passphrase")));
    await expect(start.run({ verbose: false }, [], createContext(start))).rejects.toThrow(
      "incorrect passphrase",
    );
  });
});

test("start exports the state of a new stack only after the update", async () => {
  stacks = [];
  await start.run({ verbose: false }, [], createContext(start));
  expect(commands).toEqual(["stack ls", "stack init", "up", "stack export"]);
});

test("the state is read again after an update, even after a failed one", async () => {
  const stack = new Stack("second");
  await stack.readState();
  resources = [];
  expect(await stack.readResources()).toHaveLength(1);
  jest.mocked(runPulumi).mockRejectedValueOnce(new Error("update failed"));
  await expect(stack.up()).rejects.toThrow("update failed");
  expect(await stack.readResources()).toEqual([]);
});

test("a command that keeps running reads the state again if the site is gone, and each minute", async () => {
  const stack = new Stack("second");
  await findLab(stack);
  await findLab(stack);
  expect(commands).toHaveLength(1);
  jest.mocked(inspectLab).mockResolvedValueOnce(undefined);
  await findLab(stack);
  expect(commands).toHaveLength(2);
  const later = Date.now() + 60_000;
  jest.spyOn(Date, "now").mockReturnValue(later);
  await findLab(stack);
  expect(commands).toHaveLength(3);
});
