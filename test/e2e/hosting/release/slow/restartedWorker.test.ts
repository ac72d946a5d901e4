/** Only the engine's last 256 events tell why a running container has restarted, so no other site may run beside this one. */
import { eventually } from "../../../../support/lab/observe";
import { UP } from "../../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../../support/projects/smallServices";

let site: SmallServices;
afterEach(() => site.removeSite());

test("an update without changes watches a worker that has crashed, and ignores the web server's HEALTHCHECK", async () => {
  site = new SmallServices("e2e-restarted-worker");
  await site.prepare({ web: WEB, worker: { ...APP, command: IDLE, depends_on: ["web"] } });
  const check = "HEALTHCHECK --interval=2s --retries=1 CMD grep server.py /proc/1/cmdline\n";
  site.edit("Dockerfile", /$/, check);
  await site.type(UP);
  await site.type("docker exec --detach shop-worker-1 sh -c 'kill 1'");
  await eventually(async () =>
    expect(await site.fail("npx scaling-lab status")).toContain("worker has crashed"),
  );
  expect(await site.type(UP)).toContain("worker failed at first");
  await site.type("npx pulumi preview --expect-no-changes");
});
