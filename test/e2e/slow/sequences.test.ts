/**
 * Typical projects go through sequences of changes, faults and updates. After each update, the right version serves on
 * every node, only the previewed containers have changed, and the data is intact.
 */
import { runSequence } from "../../support/shopSequences";
import type { Sequence } from "../../support/shopSite";

const SEQUENCES: Sequence[] = [
  {
    shop: { nodeCount: 2, store: "started", worker: "after" },
    steps: ["up", "change web", "up", "docker stop s1", "change store", "up"],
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
  {
    shop: { nodeCount: 1, data: "volume", store: "started", lacksProjectName: true },
    steps: [
      "up",
      "close",
      "route store /store",
      "up",
      "restore",
      "up",
      "open",
      "route store",
      "up",
      "move",
      "up",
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
  {
    // Once the containers are gone, only the volume records identify the anonymous volumes of web and store.
    shop: { nodeCount: 1, data: "anonymous", store: "started" },
    steps: [
      "docker compose up --detach",
      "up",
      "docker compose rm --stop --force web store",
      "docker rm -f s1",
      "up",
      "destroy",
      "docker compose down",
      "up",
      "destroy",
      "docker compose up --detach",
      "up",
    ],
  },
  {
    // The first update pulls an image with a VOLUME, and the owner has not set nodeCount.
    shop: { data: "image", isPulled: true },
    steps: ["up", "nodeCount 2", "up", "clean --volumes", "up"],
  },
  {
    // The node cannot start beside the original container.
    shop: { nodeCount: 1, data: "volume", locks: true },
    steps: ["updateOrder stop-first", "docker compose up --detach", "up"],
  },
  {
    // The previous node must not be restored with an empty folder in place of its data.
    shop: { nodeCount: 1, data: "folder", isBuilt: true },
    steps: ["up", "move", "change web 500", "up", "undo", "up"],
  },
  {
    shop: { nodeCount: 2, isBuilt: true },
    steps: ["up", "VOLUME", "up", "nodeCount 2", "up"],
  },
  {
    shop: { nodeCount: 1, isPulled: true, worker: "beside" },
    steps: [
      "up",
      "publish ends",
      "update",
      "publish",
      "update",
      "autoscale 2",
      "docker compose stop worker",
      "change worker",
      "update",
      "autoscale 1",
      "clean",
      "update",
      "up",
    ],
  },
  {
    shop: { store: "started", worker: "after", proxy: "https", hasIpv6: true, isGuarded: true },
    steps: ["password on", "deny on", "route store /store", "up", "close", "open"],
  },
];

// Each test's title is its sequence as JSON, which can be pasted into the list above.
test.each(SEQUENCES.map((sequence) => [JSON.stringify(sequence), sequence] as const))(
  "%s",
  (_name, sequence) => runSequence("e2e-ways", sequence),
);
