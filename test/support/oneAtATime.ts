import { createHash } from "node:crypto";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";

/**
 * Waits until no other run of the end-to-end tests, from any checkout, uses the engine, because all runs use the same
 * names there. The lock is a socket on which this process listens until it exits.
 *
 * @param engine the engine's address
 */
export async function waitForOtherRuns(engine: string): Promise<void> {
  const key = createHash("sha256").update(`${userInfo().uid} ${engine}`).digest("hex");
  const lock = join(tmpdir(), `e2e-${key.slice(0, 12)}.sock`);
  // The connections of waiting processes must not keep this process alive.
  const server = createServer((socket) => socket.unref().on("error", () => undefined)).unref();
  // Announce the wait only once: a lock holder that is exiting can accept one more connection.
  let isAnnounced = false;
  const announce = () => {
    if (isAnnounced) return;
    console.error("Another run of the end-to-end tests is active. Waiting for it.");
    isAnnounced = true;
  };
  for (;;) {
    server.listen(lock);
    try {
      await once(server, "listening");
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
    await waitForOwner(lock, announce);
  }
}

function waitForOwner(lock: string, onConnect: () => void): Promise<void> {
  return new Promise((resolve) => {
    connect(lock, onConnect)
      .on("error", ({ code }: NodeJS.ErrnoException) => {
        // The socket file is stale: its process has exited.
        if (code === "ECONNREFUSED") rmSync(lock, { force: true });
      })
      .on("close", () => resolve())
      .resume();
  });
}
