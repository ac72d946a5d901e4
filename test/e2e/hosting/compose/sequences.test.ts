/** test/e2e/hosting/compose/slow/sequences.test.ts explains what each step of a sequence checks. */
import { runSequence } from "../../../support/shop/sequences";

test("one node with a volume stops first, returns after Ctrl-C, and keeps its data", () =>
  runSequence("e2e-seq", {
    // The application exits if another version has its volume open.
    shop: { nodeCount: 1, data: "volume", locks: true },
    steps: ["up", "change web", "SIGINT 8", "up"],
  }));

test("scaling-lab update deploys the newest image", () =>
  runSequence("e2e-seq", {
    shop: { nodeCount: 1, isPulled: true },
    steps: ["up", "publish", "update"],
  }));
