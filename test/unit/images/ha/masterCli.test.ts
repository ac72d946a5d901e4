/** Responses of HAProxy's master process, as HAProxy 3.0 sends them. */
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sendToMaster } from "../../../../images/ha/src/haproxyProcess";
import { paths } from "../../../../images/ha/src/paths";

jest.mock("../../../../images/ha/src/paths", () => ({ paths: {} }));

let folder: string;
let master: Server;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "master-"));
  Object.assign(paths, { master: join(folder, "master.sock") });
});
afterEach(async () => {
  await new Promise((resolve) => master.close(resolve));
  rmSync(folder, { recursive: true });
});

test("a command for a worker that has exited returns without a timeout", async () => {
  const gone = "Can't find the target PID matching the prefix '@!99999'\n";
  master = createServer({ allowHalfOpen: false }, (socket) => {
    socket.on("data", () => socket.write(gone));
  });
  await new Promise<void>((resolve) => master.listen(paths.master, resolve));
  expect(await sendToMaster(["@!99999 set server web/s1 state maint"])).toEqual([gone]);
});
