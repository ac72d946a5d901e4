import type Docker from "dockerode";
import {
  MANUAL_NODE_LABEL,
  LAB_LABEL,
  ROLE_LABEL,
  STACK_LABEL,
} from "../../../../lib/engine/labels";
import type { LabContainer } from "../../../../lib/status/containers";
import { toSiteInventory, type SiteInventory } from "../../../../tools/site/inventory";
import { requireBalancer } from "../../../../tools/site/lab";
import { formatTable } from "../../../../tools/cli/table";

/** A container as the engine lists it. */
const info = (name: string, Labels: Record<string, string>, pinned: string, assigned = "") =>
  ({
    Id: `id-${name}`,
    ImageID: "sha256:0123456789abcdef",
    Names: [`/${name}`],
    State: assigned ? "running" : "exited",
    Status: "Up",
    Labels,
    NetworkSettings: {
      Networks: {
        "x-heig": { IPAddress: assigned, IPAMConfig: pinned ? { IPv4Address: pinned } : undefined },
      },
    },
  }) as unknown as Docker.ContainerInfo;

test("a lab has the containers with its label", () => {
  const network = { Name: "x-heig", IPAM: { Config: [{ Subnet: "10.20.30.0/24" }] } };
  const node = { [LAB_LABEL]: "1f", [ROLE_LABEL]: "backend" };
  const lab = toSiteInventory({ id: "1f", stack: "dev" }, network as Docker.NetworkInspectInfo, [
    info("x-s10", node, "10.20.30.20", "10.20.30.20"),
    info("x-api.1", node, "10.20.30.223", "10.20.30.223"),
    info("x-s2", node, "10.20.30.12"),
    info("x-ha", { ...node, [ROLE_LABEL]: "balancer" }, "10.20.30.42", "10.20.30.42"),
    info("x-s30", { ...node, [MANUAL_NODE_LABEL]: "s30" }, "10.20.30.254"),
    info("Happy_Curie", { [STACK_LABEL]: "dev" }, "", "10.20.30.224"),
    info("x-s4", { ...node, [LAB_LABEL]: "another" }, "", "10.20.30.225"),
  ]);
  const container = (name: string, address: string, overrides: Partial<LabContainer> = {}) => ({
    id: `id-x-${name}`,
    name,
    containerName: `x-${name}`,
    role: "backend",
    origin: "pulumi",
    state: "running",
    status: "Up",
    image: "0123456789ab",
    address,
    ...overrides,
  });
  const fromDockerRun = { id: "id-Happy_Curie", origin: "hand" } as const;
  expect(lab).toEqual({
    id: "1f",
    stack: "dev",
    namePrefix: "x-",
    network: { name: "x-heig", subnet: "10.20.30.0/24" },
    containers: [
      container("ha", "10.20.30.42", { role: "balancer" }),
      container("happy-curie", "10.20.30.224", { ...fromDockerRun, containerName: "Happy_Curie" }),
      container("s2", "10.20.30.12", { state: "exited" }),
      container("s10", "10.20.30.20"),
      container("s30", "10.20.30.254", { origin: "hand", state: "exited" }),
      container("api.1", "10.20.30.223"),
    ],
    relays: [],
  });
});

const balancer = { containerName: "x-ha", role: "balancer", state: "running" } as LabContainer;
const labWith = (...containers: LabContainer[]) => ({ stack: "dev", containers }) as SiteInventory;

test("if the balancer does not run, the error message shows the command that starts it", () => {
  expect(requireBalancer(labWith(balancer))).toEqual(balancer);
  expect(() => requireBalancer(labWith({ ...balancer, state: "exited" }))).toThrow(
    "the balancer of stack dev does not run, its container x-ha is exited; " +
      "start it with: npx pulumi up --stack dev",
  );
  expect(() => requireBalancer(labWith({ ...balancer, state: "paused" }))).toThrow(
    "its container x-ha is paused; start it with: docker unpause x-ha",
  );
  expect(() => requireBalancer(labWith())).toThrow(
    "the balancer of stack dev is gone; recreate it with: npx pulumi up --refresh --stack dev",
  );
});

test("the columns of a table are aligned", () => {
  expect(
    formatTable(
      ["node", "state"],
      [
        ["s1", "running"],
        ["another", "-"],
      ],
    ),
  ).toEqual(["node     state", "s1       running", "another  -"]);
});
