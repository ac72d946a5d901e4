/**
 * Random sequences of what people do with their projects. They are the same in every run; the variable SEED selects
 * others. Those that failed earlier are in test/e2e/sequences.test.ts.
 */
import { LabCheckout } from "../../support/checkout";
import { runSequence, sampleSequences } from "../../support/shopSequences";
import type { Sequence } from "../../support/shopSite";

/** Each way in which visitors reach a site, and each event that the other sequences meet only by chance. */
const WAYS: Sequence[] = [
  {
    shop: { nodeCount: 1, data: "volume", store: "started", isUnnamed: true },
    steps: [
      ...["up", "close", "route store /store", "up", "restore", "up", "open", "route store", "up"],
      ...["move", "up"],
    ],
  },
  {
    shop: { nodeCount: 2, data: "volume", isPublic: true },
    steps: ["up", "sharePorts true", "up", "close", "change web", "up", "sharePorts false", "up"],
  },
  {
    shop: { nodeCount: 1, data: "image", isBuilt: true, store: "healthy", isPublic: true },
    steps: ["up", "change web", "up", "nodeCount 2", "up", "restore", "up"],
  },
  {
    shop: { nodeCount: 1, data: "folder", proxy: "http" },
    steps: ["docker compose up --detach", "up", "move", "change web", "up"],
  },
  {
    shop: { nodeCount: 2, store: "started", proxy: "https" },
    steps: ["docker compose up --detach", "up", "change web", "up", "restore", "up"],
  },
];

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-seeds");
});
afterAll(() => lab.remove());

const sequences = [...WAYS, ...sampleSequences(12, 6)];
test.each(sequences.map((it) => [JSON.stringify(it), it] as const))("%s", async (_name, it) => {
  await runSequence(lab, it);
});
