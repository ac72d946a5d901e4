/** Runs index.ts with a mocked Pulumi engine. Import this file before any file of the program. */
import "./noStackFiles";
import * as pulumi from "@pulumi/pulumi";
import type { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb";
import { MockMonitor } from "@pulumi/pulumi/runtime/mocks";
import type { BackendFindings, DeclaredLab, EngineFindings } from "../../../lib/checks/host";
import { backendsOf, type Backend } from "../../../lib/plan/topology";
import { peek } from "../../../lib/pulumi/outputs";
import type { LabConfig } from "../../../lib/settings/labConfig";
import type { StackState } from "../../../lib/state/stackState";
import declareLab from "../../../index";

/** What the checks find on the machine: for each service, and for the whole site. */
export interface Found {
  nodes: (backend: Backend) => BackendFindings;
  site?: Partial<EngineFindings>;
  /** What the last update has recorded. */
  state?: Partial<StackState>;
}

export const RUNNING: Found = {
  nodes: () => ({
    running: new Set(["s1"]),
    nodesWithContainer: new Set(["s1"]),
    originalContainers: [],
    spares: { nodes: [], leftovers: ["spare1"] },
  }),
};
let mockFound = RUNNING;
const mockSharedProxy = {
  urn: "entrance",
  type: "lab:index:Entrance",
  outputs: { container: "sites-80-443", names: ["shop.example.com"] },
};

jest.mock("../../../lib/checks/preflight", () => ({
  preflight: (lab: DeclaredLab) =>
    Promise.resolve({
      stopped: [],
      toRestore: {},
      surplus: {},
      unrecorded: [],
      generations: {},
      ...mockFound.site,
      backends: backendsOf(lab.topology).map((backend) => mockFound.nodes(backend)),
    }),
}));

jest.mock("../../../lib/state/readStackState", () => ({
  readStackState: () =>
    Promise.resolve({
      buildArgs: new Map(),
      mounts: new Map(),
      uploads: new Map(),
      resources: mockFound.site?.leavesSharedProxy ? [mockSharedProxy] : [],
      userResources: [],
      ...mockFound.state,
    }),
}));

jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    listContainers: () => Promise.resolve([]),
    getContainer: () => ({ inspect: () => Promise.resolve(undefined) }),
  }),
  ignoreNotFound: () => undefined,
  readPlatform: () => Promise.resolve("linux/s390x"),
}));
jest.mock("../../../swarm/address", () => ({
  readSwarmAddress: () => Promise.resolve("10.0.0.11"),
}));

/** A resource that the program registers. */
export interface Registered {
  type: string;
  name: string;
  inputs: Record<string, unknown>;
  /** The options that decide how Pulumi finds the resource in its state, and when and how it changes it. */
  options: Partial<RegisterResourceRequest.AsObject>;
}

export const GOSSIP_KEY = "key of the gossip";
const SECRETS = [
  "statsPassword",
  "sitePassword",
  "registryPassword",
  "appSecrets",
  "alertUrl",
  "tlsCertificate",
];

/**
 * Returns the resources in the order in which the program registers them, and the outputs.
 *
 * @param program runs instead of index.ts
 */
export async function runProgram(
  { stack, ...config }: LabConfig,
  found = RUNNING,
  program: () => Promise<object> = declareLab,
) {
  mockFound = found;
  // As in a program that the CLI runs, whose paths are relative.
  process.env.PULUMI_NODEJS_MONITOR = "mock";
  await pulumi.runtime.setMocks(
    {
      newResource: ({ name, inputs }) => {
        const image = `sha256:${name}`;
        const computed = { repoDigest: image, imageId: image, labId: "1f", gossipKey: GOSSIP_KEY };
        return { id: `${name}-id`, state: { ...inputs, ...computed } as object };
      },
      call: () => ({}),
    },
    "dynamic-scaling-lab",
    stack,
  );
  const toKey = (key: string) => `dynamic-scaling-lab:${key}`;
  const values = Object.entries(config)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => {
      return [toKey(key), typeof value === "object" ? JSON.stringify(value) : String(value)];
    });
  pulumi.runtime.setAllConfig(
    Object.fromEntries(values) as Record<string, string>,
    SECRETS.map(toKey),
  );

  const registered: Registered[] = [];
  const register = jest.spyOn(MockMonitor.prototype, "registerResource");
  const outputs = await withShortStackTraces(async () => {
    const result = await program();
    await pulumi.runtime.disconnect();
    return result;
  });
  for (const [request] of register.mock.calls as RegisterResourceRequest[][]) {
    const inputs = request.getObject()!.toJavaScript();
    const { type, name, ...all } = request.toObject();
    const { aliasesList, customtimeouts, deletebeforereplace, ignorechangesList, parent } = all;
    const dependenciesList = all.dependenciesList.sort();
    const options = { parent, dependenciesList, aliasesList, ignorechangesList };
    registered.push({
      type,
      name,
      inputs,
      options: { ...options, deletebeforereplace, customtimeouts },
    });
  }
  register.mockRestore();
  return { registered, outputs };
}

/** Waits for a component. If it refuses its arguments, this rejects, whereas `apply` would never call its function. */
export const awaitUrl = async (site: { url: pulumi.Output<string> }) => ({
  url: await peek(site.url),
});

const formatUnmapped = (error: Error, frames: unknown[]) => [error, ...frames].join("\n    at ");

/** Pulumi's SDK formats a stack trace for each of its promises, and Jest maps up to 100 frames of each to their sources. */
async function withShortStackTraces<T>(work: () => Promise<T>): Promise<T> {
  const { prepareStackTrace, stackTraceLimit } = Error as {
    prepareStackTrace: unknown;
    stackTraceLimit: number;
  };
  Object.assign(Error, { prepareStackTrace: formatUnmapped, stackTraceLimit: 1 });
  try {
    return await work();
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}
