/**
 * Typical projects go through sequences of changes, faults and updates. After each update, the right version serves on
 * every node, only the previewed containers have changed, and the data is intact.
 */
import { runSequence } from "../support/shopSequences";
import type { Sequence } from "../support/shopSite";

const SEQUENCES: Sequence[] = [
  {
    shop: { nodeCount: 2, store: "started", worker: "after" },
    steps: ["up", "change web", "up", "docker stop s1", "change store", "up"],
  },
  {
    shop: { nodeCount: 1, data: "volume", locks: true },
    steps: ["up", "change web ends", "up", "change web", "SIGINT 8", "up"],
  },
  {
    // Like nginx, the nodes resolve the store's address only once.
    shop: { nodeCount: 2, data: "volume", store: "started", keepsAddress: true },
    steps: ["up", "change store", "up", "nodeCount 1", "change web", "up"],
  },
  {
    // Migrates from Docker Compose and back. The volumes are anonymous, so only the containers refer to them.
    shop: { nodeCount: 1, data: "anonymous", store: "started" },
    steps: [
      "docker compose up --detach",
      "up",
      "docker compose rm --force web",
      "change web",
      "up",
      "clean",
      "docker compose up --detach",
      "up",
    ],
  },
];

// Each test's title is its sequence as JSON, which can be pasted into the list above.
test.each(SEQUENCES.map((sequence) => [JSON.stringify(sequence), sequence] as const))(
  "%s",
  (_name, sequence) => runSequence("e2e-seq", sequence),
);
