import { createHash } from "node:crypto";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";

/**
 * Waits until no other process of this user, from any checkout, holds the lock with this name. The lock is a socket on
 * which this process listens, so it is released when the process exits.
 *
 * @param notice printed if another process holds the lock
 * @returns a function that releases the lock earlier
 */
export async function acquireLock(name: string, notice?: string): Promise<() => void> {
  const key = createHash("sha256").update(`${userInfo().uid} ${name}`).digest("hex");
  const lock = join(tmpdir(), `e2e-${key.slice(0, 12)}.sock`);
  // The connections of waiting processes must not keep this process alive.
  const waiting: Socket[] = [];
  const server = createServer((socket) => {
    waiting.push(socket.unref().on("error", () => undefined));
  }).unref();
  const release = () => {
    server.close();
    for (const socket of waiting) socket.destroy();
  };
  // Announce the wait only once: a lock holder that is exiting can accept one more connection.
  let isAnnounced = false;
  const announce = () => {
    if (isAnnounced || !notice) return;
    console.error(notice);
    isAnnounced = true;
  };
  for (;;) {
    server.listen(lock);
    try {
      await once(server, "listening");
      return release;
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
