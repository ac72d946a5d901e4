import { nameVolumes } from "../../../../hosting/resources/nodeVolumes";
import {
  MANUAL_NODE_LABEL,
  PROJECT_LABEL,
  ROLE_LABEL,
  SPARE_LABEL,
} from "../../../../lib/engine/labels";

const PATH = "/app/node_modules";
const OWN = "shop_s1-app-node_modules";
const GENERATED = "a".repeat(64);

let mockNodes: object[];
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    listContainers: async () => mockNodes,
    createVolume: async () => undefined,
    getImage: () => ({ inspect: async () => ({ Config: {} }) }),
  }),
}));
jest.mock("../../../../lib/engine/imageFiles", () => ({
  async hasFilesAt(image: string) {
    if (image === "removed") throw Object.assign(new Error("no such image"), { statusCode: 404 });
    return image === "with packages";
  },
}));

const buildPredecessor = (image: string, volume: string, node = "s1") => ({
  ImageID: image,
  Labels: { "com.docker.compose.project": "shop-nodes", "com.docker.compose.service": node },
  Mounts: [{ Destination: PATH, Name: volume }],
});

async function chooseVolume(image: string, labelKeys: string[] = []) {
  const service = { image, volumes: [{ type: "volume", target: PATH }] };
  const labels = [PROJECT_LABEL, ...labelKeys].map((label) => ({ label, value: "shop" }));
  labels.push({ label: ROLE_LABEL, value: "backend" });
  const { volumes } = await nameVolumes({ name: "s1", __service: "s1", service, labels });
  return volumes[0].source;
}

test.each<[string, string, object | undefined, string | undefined]>([
  ["an image with packages", "with packages", buildPredecessor("empty", OWN), undefined],
  ["a first node", "empty", undefined, OWN],
  ["the successor of a node from 0.5.0", "empty", buildPredecessor("empty", OWN), OWN],
  ["the successor of a node from 0.6.0", "empty", buildPredecessor("empty", GENERATED), GENERATED],
  ["a node beside another one", "empty", buildPredecessor("empty", GENERATED, "s2"), OWN],
  ["a volume that was a named one", "empty", buildPredecessor("empty", "shop_modules"), OWN],
  ["packages that have moved away", "empty", buildPredecessor("with packages", OWN), undefined],
  ["a predecessor without its image", "empty", buildPredecessor("removed", GENERATED), undefined],
])("the volume at node_modules for %s", async (_case, image, predecessor, expected) => {
  mockNodes = predecessor ? [predecessor] : [];
  expect(await chooseVolume(image)).toBe(expected);
});

test("a spare node gets a new volume", async () => {
  mockNodes = [buildPredecessor("empty", OWN)];
  expect(await chooseVolume("empty", [MANUAL_NODE_LABEL, SPARE_LABEL])).toBeUndefined();
});
