import type { ClusterView } from "../../../../lib/haproxy/protocol/control";
import type { LabContainer } from "../../../../lib/status/containers";
import type { SiteInventory } from "../../../../tools/site/inventory";
import {
  checkNewNodeName,
  chooseAddress,
  chooseRemoval,
  buildManualNodeInputs,
} from "../../../../tools/site/manualNodes";

const container = (name: string, overrides: Partial<LabContainer> = {}): LabContainer => ({
  id: `id-${name}`,
  name,
  containerName: `x-${name}`,
  role: "backend",
  origin: "pulumi",
  state: "running",
  address: "",
  ...overrides,
});
const lab: SiteInventory = {
  id: "1f",
  stack: "dev",
  namePrefix: "x-",
  relays: [],
  network: { name: "x-heig", subnet: "10.20.30.0/24" },
  containers: [
    container("ha", { role: "balancer" }),
    container("s1"),
    container("s2"),
    container("s3"),
    container("s9", { origin: "hand" }),
    container("s10", { origin: "hand", state: "exited" }),
    container("api.1"),
  ],
};
const cluster: ClusterView = {
  declared: ["s1", "s2", "s3", "api.1"].map((name) => ({
    name,
    address: "10.20.30.11",
    port: 3000,
    hasAgent: true,
  })),
  nodes: [],
  file: [],
};
test.each([
  ["S9", 'node name: got "S9", expected 1 to 63 of a-z 0-9 and, inside, -'],
  ["s9\n", 'node name: got "s9\\n", expected 1 to 63 of a-z 0-9 and, inside, -'],
  [
    "s3",
    "s3 is a declared node, like all of s1 to s3. Choose another name, or declare one more node " +
      "with: npx pulumi config set nodeCount 4 --stack dev && npx pulumi up --stack dev",
  ],
  ["ha", "ha is the name of the balancer"],
  [
    "s9",
    "s9 exists already: its container x-s9 is running; " +
      "remove it with: npx scaling-lab node remove s9 --stack dev",
  ],
  [
    "s10",
    "s10 exists already: its container x-s10 is exited; start it with: docker start x-s10, " +
      "or remove it with: npx scaling-lab node remove s10 --stack dev",
  ],
])("the node name %j is refused", (name, problem) => {
  expect(() => checkNewNodeName(name, lab, cluster)).toThrow(new Error(problem));
});

test("if the image has no gossip agent, nodes cannot be added manually", () => {
  const declared = cluster.declared.map((node) => ({ ...node, hasAgent: false }));
  expect(() => checkNewNodeName("s11", lab, { ...cluster, declared })).toThrow(
    /has no Serf agent.* npx pulumi config set nodeCount 4 --stack dev && npx pulumi up --stack dev$/,
  );
});

test("a new node gets the highest free address of its range", () => {
  const taken = (size: number) =>
    Array.from({ length: size }, (_, i) => container("", { address: `10.20.30.${254 - i}` }));
  expect(chooseAddress({ ...lab, containers: taken(2) })).toBe("10.20.30.252");
  expect(chooseAddress({ ...lab, containers: taken(30) })).toBe("10.20.30.224");
  expect(() => chooseAddress({ ...lab, containers: taken(31) })).toThrow("10.20.30.224/27");
});

test("a manually added node has the settings of a declared node, but its own name and address", () => {
  const addition = { name: "s11", address: "10.20.30.254" };
  const env = ["PATH=/bin", "TAG=s1", "ORIGIN=pulumi", "PORT=8000"];
  const model = { image: "sha256:1", env, memory: 2 ** 28 };
  expect(buildManualNodeInputs(addition, lab, model, "key")).toMatchObject({
    name: "x-s11",
    hostname: "s11",
    image: "sha256:1",
    memory: 256,
    memorySwap: 256,
    envs: ["PATH=/bin", "TAG=s11", "ORIGIN=hand", "PORT=8000", "ROLE=backend"],
    labels: expect.arrayContaining([{ label: "dynamic-scaling-lab.hand", value: "s11" }]) as object,
    networksAdvanced: [{ ipv4Address: "10.20.30.254" }],
  });
});

test("only manually added nodes can be removed; for others, the error message says why", () => {
  expect(chooseRemoval("s10", lab)).toBe(lab.containers[5]);
  const refused = ["s2", "api.1", "ha", "s77"].map((name) => {
    try {
      return chooseRemoval(name, lab);
    } catch (error) {
      return (error as Error).message;
    }
  });
  expect(refused).toEqual([
    "s2 is a declared node, not a manually added one; for fewer nodes run: " +
      "npx pulumi config set nodeCount 2 --stack dev && npx pulumi up --stack dev",
    "api.1 is a declared node, not a manually added one; for fewer nodes change deploy.replicas in the compose file",
    "ha is the balancer",
    "there is no manually added node s77; there is: s9, s10",
  ]);
  expect(() => chooseRemoval("s9", { ...lab, containers: [] })).toThrow(
    "there is no manually added node s9; there is: none",
  );
});
