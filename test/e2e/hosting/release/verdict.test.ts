/** What `up`, `status` and `rollback` do to the services beside the nodes, and what they say about it. */
import { eventually, get } from "../../../support/lab/observe";
import { ROLLBACK, UP } from "../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../support/projects/smallServices";
import { runSenders } from "../../../support/traffic/load";

const STATUS = "npx scaling-lab status";

let site: SmallServices;
beforeEach(() => {
  site = new SmallServices("e2e-verdict");
});
afterEach(() => site.removeSite());

test("a crashing worker fails each `up` and `status`, and its rollback runs no migration", async () => {
  await site.prepare(
    {
      web: WEB,
      worker: { ...APP, command: "sh work.sh", healthcheck: { test: "true", interval: "1s" } },
      recycler: { ...APP, command: "sleep 2" },
      waiter: { ...APP, command: `sh -c 'getent hosts web && exec ${IDLE}'` },
      migrate: { ...APP, command: "grep 1 version", restart: "on-failure" },
    },
    { "app/work.sh": IDLE },
  );
  expect(await site.type(UP)).toContain("Done. The node is healthy.\n");
  expect((await site.container("waiter-1").inspect()).State.FinishedAt).not.toMatch(/^0001/);
  expect(await site.type(STATUS)).toContain("No problems");
  await site.type("docker exec --detach shop-worker-1 sh -c 'kill 1'");
  await eventually(async () => {
    expect(await site.fail(STATUS)).toContain("worker has crashed with exit code 143");
  });

  site.write({ "app/version": "2", "app/work.sh": "sleep 2; echo KeyError: SMTP_HOST; exit 3" });
  site.write({ "app/start.sh": "sleep 3" });
  for (const command of ["npx pulumi up --yes", UP]) {
    const output = await site.fail(command);
    expect(output).toMatch(/worker keeps crashing with exit code 3\n +KeyError: SMTP_HOST\n/);
    expect(output).toContain("npx scaling-lab rollback");
    expect(output).not.toMatch(/Done|Interruption|service (recycler|waiter)/);
  }
  expect(await site.readPage()).toBe("2");
  expect(await site.fail(STATUS)).toMatch(/^worker .*(exit code 3|Restarting \(3\))/m);

  const migration = await site.container("migrate-1").inspect();
  const output = await site.type(ROLLBACK);
  expect(output).toContain("migrate keeps its version");
  expect(output).toContain("warning: the service migrate has exited with code 1");
  expect(output).not.toMatch(/Previewing|service worker/);
  expect((await site.container("migrate-1").inspect()).Id).toBe(migration.Id);
  expect(await site.type("docker exec shop-worker-1 cat version")).toBe("1");
  expect(await site.readPage()).toBe("1");
});

test("a proxy from the application's Dockerfile keeps serving, so the canary check rejects a broken release", async () => {
  const build = { context: ".", target: "proxy" };
  const nginx = { ...APP, build, ports: ["127.0.0.1:${WEB_PORT}:8080"], depends_on: ["web"] };
  await site.prepare({ web: { ...APP, expose: [8000] }, nginx });
  // The balancer has the port of the tests, so the proxy takes a free one.
  site.edit("compose.yaml", "${WEB_PORT}", "");
  await site.type(UP);
  const proxy = await site.container("nginx-1").inspect();
  const port = Number(proxy.NetworkSettings.Ports["8080/tcp"][0].HostPort);
  await eventually(() => get(port, "/checkout"));

  site.write({ "app/version": "2", "app/broken": "/checkout" });
  const send = async () => void (await get(port, "/checkout"));
  const { result } = await runSenders([{ perSecond: 10, send }], () => site.fail(UP));
  expect(result).toContain("the canary check failed");
  expect(await site.startTimeOf("nginx-1")).toBe(proxy.State.StartedAt);
});
