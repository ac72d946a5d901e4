/**
 * Typical projects go through sequences of changes, faults and updates. After each update, the right version serves on
 * every node, only the previewed containers have changed, and the data is intact.
 */
import { runSequence } from "../../../../support/shop/sequences";
import type { Sequence } from "../../../../support/shop/site";

const SEQUENCES: Sequence[] = [
  {
    // Like nginx, the nodes resolve the store's address only once.
    shop: { nodeCount: 2, data: "volume", store: "started", keepsAddress: true },
    steps: ["up", "docker stop s1", "change store", "up", "nodeCount 1", "change web", "up"],
  },
  {
    // Migrates from Docker Compose and back. Once the containers are gone, only the volume records identify the
    // anonymous volumes of web and store.
    shop: { nodeCount: 1, data: "anonymous", store: "started" },
    steps: [
      "docker compose up --detach",
      "up",
      "docker compose rm --stop --force web store",
      "docker rm -f s1",
      "change web",
      "up",
      "destroy",
      "docker compose down",
      "up",
      "clean",
      "docker compose up --detach",
      "up",
    ],
  },
  {
    shop: { nodeCount: 1, data: "volume", store: "started", lacksProjectName: true },
    steps: ["up", "close", "route store /store", "up", "open", "route store", "move", "up"],
  },
  {
    // The first update pulls an image with a VOLUME, and the owner has not set nodeCount.
    shop: { data: "image", isPulled: true },
    steps: ["up", "nodeCount 2", "up", "restore", "up"],
  },
  {
    // The node cannot start beside the original container.
    shop: { nodeCount: 1, data: "volume", locks: true },
    steps: ["docker compose up --detach", "up"],
  },
  {
    // The previous node must not be restored with an empty folder in place of its data.
    shop: { nodeCount: 1, data: "folder", isBuilt: true, proxy: "http" },
    steps: ["docker compose up --detach", "up", "move", "change web 500", "up", "undo", "up"],
  },
  {
    shop: { nodeCount: 2, isBuilt: true },
    steps: ["up", "VOLUME", "up"],
  },
  {
    shop: { store: "healthy", worker: "after", proxy: "https", hasIpv6: true, isGuarded: true },
    steps: [
      "password on",
      "deny on",
      "route store /store",
      "up",
      "close",
      "change web",
      "up",
      "open",
    ],
  },
];

// Each test's title is its sequence as JSON, which can be pasted into the list above.
test.each(SEQUENCES.map((sequence) => [JSON.stringify(sequence), sequence] as const))(
  "%s",
  (_name, sequence) => runSequence("e2e-sequences", sequence),
);
