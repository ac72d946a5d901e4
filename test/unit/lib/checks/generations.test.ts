import { planContainerGenerations, planImageGenerations } from "../../../../lib/checks/generations";
import type { Host } from "../../../../lib/checks/host";
import { GENERATION_LABEL } from "../../../../lib/engine/labels";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

let mockImages: string[];
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getImage: (name: string) => ({
      inspect: async () => (mockImages.includes(name) ? {} : undefined),
    }),
  }),
}));

const topology = planTopology(LAB);
const [{ containerName: s1 }] = topology.nodes;

test.each<[string, string[] | undefined, string[], number | undefined]>([
  ["new", undefined, [], undefined],
  ["running", [], [s1], undefined],
  ["parked by an interrupted update", [], [`${s1}-previous`], undefined],
  ["removed", [], [], 1],
  ["created again", ["1"], [s1], 1],
  ["removed once more", ["1"], [], 2],
])("the generation of a container that is %s", (_what, recorded, existing, generation) => {
  const labels = recorded?.map((value) => ({ label: GENERATION_LABEL, value }));
  const host = {
    containers: existing.map((name) => ({ name })),
    recorded: { labels: new Map(labels ? [[s1, labels]] : []) },
  };
  expect(planContainerGenerations(topology, host as Host)[s1]).toBe(generation);
});

const { base, ha, webapp } = topology.images;
const buildArgs = new Map<string, Record<string, string>>([
  [base, {}],
  [ha, { GENERATION: "2" }],
  [webapp, {}],
]);

test.each([
  [[base, ha, webapp], { [ha]: 2 }],
  [[ha, webapp], { [ha]: 2 }],
  [[base, ha], { [ha]: 2, [webapp]: 1 }],
  [[ha], { [base]: 1, [ha]: 2, [webapp]: 1 }],
  [[], { [base]: 1, [ha]: 3, [webapp]: 1 }],
])("the image generations on an engine that has only %j", async (existing, generations) => {
  mockImages = existing;
  const recorded = { buildArgs, imageIds: new Map() };
  expect(await planImageGenerations(topology, recorded)).toEqual(generations);
});

test.each([
  ["the balancer's id", ha, "sha256:1", false, { [ha]: 3 }],
  ["a digest in a registry", ha, "registry/ha@sha256:1", false, { [ha]: 2 }],
  ["the id of a base that no container runs", base, "sha256:1", false, { [ha]: 2 }],
  ["the id of the log collector's image", base, "sha256:1", true, { [base]: 1, [ha]: 2 }],
])("an engine that has all names, but not %s", async (_what, name, id, centralLogs, expected) => {
  mockImages = [base, ha, webapp];
  const recorded = { buildArgs, imageIds: new Map([[name, id]]) };
  const planned = planTopology({ ...LAB, centralLogs });
  expect(await planImageGenerations(planned, recorded)).toEqual(expected);
});

test("the images of a Swarm keep their generations on a manager that has none of them", async () => {
  mockImages = [];
  const registry = { server: "registry.test", username: "lab", password: "secret" };
  const recorded = { buildArgs, imageIds: new Map() };
  expect(await planImageGenerations({ ...topology, registry }, recorded)).toEqual({ [ha]: 2 });
});
