/**
 * The rule for nodes, from every starting state: a node is stopped only after a drain, no node gets requests with an
 * unchecked version, and some node serves at every moment. The program, its checks and the providers are real. Pulumi's
 * engine, Docker and the balancer are the models in test/support/model.
 */
import { join } from "node:path";
import type { ComposeRun } from "../../../hosting/compose/run";
import type { DeclaredLab, Host } from "../../../lib/checks/host";
import { inspectHost } from "../../../lib/checks/inspectHost";
import type { ControlRequest } from "../../../lib/haproxy/protocol/control";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { inspectEngine } from "../../../rollout/checks/inspectEngine";
import { CHANGES, Scenario, STARTS, type Change, type Start } from "../../support/model/scenario";
import { LONG } from "../../support/jest/long";
import { fc, SEED } from "../../support/data/random";

let mockScenario: Scenario;
const mockInspect = async (lab: DeclaredLab, recorded: Host["recorded"]) =>
  inspectEngine(lab, await inspectHost(lab, recorded));

jest.mock("../../../lib/engine/connect", () => ({
  ...jest.requireActual<object>("../../../lib/engine/connect"),
  connectDocker: () => mockScenario.site.docker,
  readPlatform: () => Promise.resolve("linux/amd64"),
}));
jest.mock("../../../lib/haproxy/client", () => ({
  callConfigurator: (_balancer: string, request: ControlRequest) =>
    mockScenario.site.callConfigurator(request),
}));
jest.mock("../../../hosting/compose/run", () => ({
  async runCompose({ model }: ComposeRun) {
    const { site } = mockScenario;
    for (const { container_name: name, image, labels, networks } of Object.values(
      model!.services,
    )) {
      // With --force-recreate, Compose replaces a container that it finds.
      if (site.find(name!)) await site.openContainer(name!).remove();
      const address = Object.values(networks!).at(-1)?.ipv4_address;
      const id = await site.create({ name: name!, image: image!, labels: labels!, address });
      await site.openContainer(id).start();
    }
  },
}));
// Of the checks, only those that look at the site's containers run.
jest.mock("../../../lib/checks/preflight", () => ({
  preflight: (lab: DeclaredLab, recorded: Host["recorded"]) => mockInspect(lab, recorded),
}));
jest.mock("../../../lib/checks/machine", () => ({ inspectMachine: async () => ({ refused: {} }) }));
jest.mock("../../../lib/checks/tryPorts", () => ({ tryToPublish: async () => ({}) }));
jest.mock("../../../lib/pulumi/internals/runtime", () => ({
  ...jest.requireActual<object>("../../../lib/pulumi/internals/runtime"),
  isMocked: () => false,
}));
// The URNs of the model lack their parents, by which the program recognizes its own resources.
jest.mock("../../../lib/state/userResources", () => ({
  ...jest.requireActual<object>("../../../lib/state/userResources"),
  isUserResource: () => false,
}));
jest.mock("../../../lib/pulumi/prepareProcess", () => ({ prepareProcess: () => undefined }));
jest.mock("../../../lib/engine/poll", () => ({
  poll: (look: (leftMs: number) => unknown) => look(60_000),
}));
jest.mock("../../../lib/haproxy/render", () => ({
  ...jest.requireActual<object>("../../../lib/haproxy/render"),
  renderHaproxyConfig: (_template: string, _settings: object, nodes: object[]) =>
    JSON.stringify(nodes),
}));
jest.mock("../../../images/buildContexts", () => ({
  ...jest.requireActual<object>("../../../images/buildContexts"),
  contextOf: (image: string) => image,
  listImageSources: () => [],
  prepareBuildContexts: () => undefined,
}));

const KINDS = {
  lab: {},
  "Docker Compose": { app: join(__dirname, "../../support/rolloutApp") },
} satisfies Record<string, Partial<LabConfig>>;

interface Case {
  kind: keyof typeof KINDS;
  settings: Partial<LabConfig>;
  hasOneWorker?: boolean;
  starts: [Start, variant: number][];
  changes: [Change, variant: number][];
}

// An update that deadlocks never returns.
jest.setTimeout(240_000);

beforeAll(() => {
  // Pulumi's SDK records a stack trace for each promise, which would take most of the time.
  Error.stackTraceLimit = 0;
  jest.useFakeTimers({
    doNotFake: ["setImmediate", "nextTick", "queueMicrotask", "performance", "Date"],
  });
});

async function deploy(kind: Case["kind"], settings: Case["settings"], hasOneWorker = false) {
  mockScenario = new Scenario({ ...KINDS[kind], ...settings }, hasOneWorker);
  expect((await mockScenario.up()).errors).toEqual([]);
  return mockScenario;
}

/** Runs a case. @returns everything that went wrong */
async function findFaults({
  changes,
  hasOneWorker,
  kind,
  settings,
  starts,
}: Case): Promise<string[]> {
  const scenario = await deploy(kind, settings, hasOneWorker);
  const { site } = scenario;
  for (const [start, variant] of starts) await STARTS[start](scenario, variant);
  for (const [change, variant] of changes) CHANGES[change](scenario, variant);

  const wasServing = site.serving.length > 0;
  const isBad = /errors|crashes/.test(scenario.image);
  const { errors } = await scenario.up();
  const faults = [...site.violations];
  if (errors.length > 0) {
    const hasCrashingNode = site.nodes.some(({ isCrashing }) => isCrashing);
    if (!isBad && !hasCrashingNode) faults.push(`a good version fails: ${errors.join("; ")}`);
    // A Docker provider cannot adopt the container that stop-first has tried, so the lab keeps its crashing one.
    const mayBeDown =
      hasCrashingNode && kind === "lab" && scenario.config.updateOrder === "stop-first";
    if (wasServing && site.serving.length === 0 && !mayBeDown)
      faults.push("the failure leaves the site down");
    return faults;
  }
  const format = ({ image, name }: { image: string; name: string }) => `${name} ${image}`;
  const declared = scenario.nodeNames.map((name) => format({ name, image: scenario.image }));
  for (const [what, nodes] of Object.entries({ exist: site.nodes, serve: site.serving })) {
    const actual = nodes.map(format).sort().join(", ");
    if (actual !== declared.sort().join(", ")) faults.push(`after a success, ${actual} ${what}`);
  }
  const { changed } = await scenario.up();
  if (changed.length > 0) faults.push(`the next update changes ${changed.join(", ")}`);
  return faults;
}

const KNOWN_CASES: Record<string, Pick<Case, "starts" | "changes">> = {
  "a stopped node gets no unchecked version": {
    starts: [["stopped", 1]],
    changes: [["a version with errors", 0]],
  },
  "nodes that were added earlier are drained when they change groups": {
    starts: [["scaled before", 0]],
    changes: [
      ["one more node", 0],
      ["a good version", 0],
    ],
  },
  "nodes that a refresh saw stopped are not deleted while they serve": {
    starts: [["refreshed while stopped", 0]],
    changes: [],
  },
};

describe.each(Object.keys(KINDS) as Case["kind"][])("%s", (kind) => {
  test.each(Object.entries(KNOWN_CASES))("%s", async (_name, steps) => {
    expect(await findFaults({ kind, settings: {}, ...steps })).toEqual([]);
  });

  test("with one worker, an update ends that adds, restores and replaces nodes of several groups", async () => {
    const faults = await findFaults({
      kind,
      settings: { nodeCount: 6 },
      hasOneWorker: true,
      starts: [["missing", 3]],
      changes: [
        ["one more node", 0],
        ["a good version", 0],
      ],
    });
    expect(faults).toEqual([]);
  });

  test("--target-replace drains the node, and leaves it serving without a spare node", async () => {
    const scenario = await deploy(kind, { nodeCount: 1 });
    const { id } = scenario.site.find("s1")!;
    scenario.flags = { replace: ["s1"], target: ["s1"] };
    expect((await scenario.up()).errors).toEqual([]);
    expect([...scenario.site.violations]).toEqual([]);
    expect(scenario.site.serving).toEqual(scenario.site.nodes);
    expect(scenario.site.serving).toMatchObject([{ name: "s1" }]);
    expect(scenario.site.find(id)).toBeUndefined();
  });

  test("--target cannot deploy a version past the checks", async () => {
    const scenario = await deploy(kind, {});
    const before = structuredClone(scenario.site.containers);
    scenario.release("errors");
    scenario.flags = { target: ["webapp", "s2"] };
    expect((await scenario.up()).errors).toEqual([
      expect.stringMatching(/^s2: .* without --target/),
    ]);
    expect(scenario.site.containers).toEqual(before);
  });
});

const anyKeyOf = <Key extends string>(table: Record<Key, unknown>) =>
  fc.constantFrom(...(Object.keys(table) as Key[]));

const anyVariant = fc.nat(30);

/** Cases that end with this starting state, which can follow another one. */
const anyCaseFrom = (start: Start): fc.Arbitrary<Case> =>
  fc.record({
    kind: anyKeyOf(KINDS),
    settings: fc.record({
      nodeCount: fc.integer({ min: 1, max: 5 }),
      rollingSteps: fc.constantFrom(0, 0, 2),
      updateOrder: fc.constantFrom("start-first", "start-first", "stop-first"),
    }),
    hasOneWorker: fc.boolean(),
    starts: fc.tuple(
      fc.tuple(fc.oneof(fc.constant<Start>("running"), anyKeyOf(STARTS)), anyVariant),
      fc.tuple(fc.constant(start), anyVariant),
    ),
    changes: fc.array(fc.tuple(anyKeyOf(CHANGES), anyVariant), { minLength: 1, maxLength: 3 }),
  });

const CASES_PER_START = LONG ? 15 : 5;

test.each(Object.keys(STARTS) as Start[])("random changes of a site: %s", async (start) => {
  // Each starting state gets other cases.
  const seed = SEED * 100 + Object.keys(STARTS).indexOf(start);
  const faults: string[] = [];
  const cases = await fc.sample(fc.noBias(anyCaseFrom(start)), { seed, numRuns: CASES_PER_START });
  for (const sample of cases) {
    const found = await findFaults(sample);
    if (found.length > 0) faults.push(`${JSON.stringify(sample)}: ${found.join("; ")}`);
  }
  expect(faults).toEqual([]);
});
