/** `up`, `status` and the dashboard during updates of the lab. ../live.cases.ts has the page without an update. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { LabCheckout } from "../../../support/lab/checkout";
import {
  Dashboard,
  DESKTOP,
  expectHealthyUpdate,
  expectNoSecondUpdate,
  listChanges,
  listEvents,
  listSteps,
  PHONE,
  terminalOf,
  type Recording,
} from "../../../support/lab/dashboard";
import { eventually, portOf, runHaproxyCommand } from "../../../support/lab/observe";
import { listProcessTree } from "../../../support/manual/manualReader";

let lab: LabCheckout;
let dashboard: Dashboard;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-dashboard");
  await lab.scale(3);
  dashboard = await Dashboard.open(terminalOf(lab));
});
afterAll(async () => {
  await dashboard?.close();
  await lab?.remove();
});

const tryUp = () => lab.pulumi("up", "--yes", "--skip-preview", "--stack", lab.stack);
const APP = "images/webapp/src/app.ts";

let version = 0;
const changeVariable = () => lab.succeed("config", "set", "--path", "appEnv.V", `v${++version}`);

const record = (update: () => Promise<unknown>) =>
  dashboard.recordWithVisitors(`http://127.0.0.1:${portOf(lab, "httpPort")}/`, 20, update);

const listCounts = ({ frames }: Recording) =>
  listChanges(frames.flatMap(({ headline }) => /of (\d+) node/.exec(headline)?.[1] ?? []));

describe("a healthy update shows no problem", () => {
  test("start-first: the page tells the steps, both error rates, and which nodes are new", async () => {
    await changeVariable();
    const recording = await record(() => lab.up());
    expectHealthyUpdate(recording);
    const rollout = [
      "Start spare nodes",
      "Canary check",
      "Replace the nodes",
      "Remove spare nodes",
    ];
    expect(listSteps(recording).filter((step) => rollout.includes(step))).toEqual(rollout);
    expect(listCounts(recording)).toEqual(["3"]);

    const canary = recording.frames.findLast(({ title }) => title.includes("canary check"))!;
    expect(canary.text).toMatch(
      /New version: 0\.0 % errors \(0 of \d+\)\s+Old version: 0\.0 % errors/,
    );
    expect(canary.text.match(/^old version$/gm)).toHaveLength(3);
    expect(canary.text.match(/^new version$/gm)).toHaveLength(3);
    const ages = recording.frames.flatMap(
      ({ snapshot }) => snapshot.nodes.find(({ name }) => name === "s1")!.age ?? [],
    );
    expect(listChanges(ages)).toEqual(["old", "new"]);
    expect(listEvents(recording)).toEqual([
      "An update began.",
      expect.stringMatching(/^Canary check\. New version: 0\.0 % errors/),
      expect.stringMatching(/^The update succeeded/),
    ]);
  });

  test("scaling down to one node, and up again", async () => {
    const down = await record(() => lab.scale(1));
    expectHealthyUpdate(down);
    expect(down.frames.at(-1)!.headline).toBe("1 of 1 node serves");
    expect(listEvents(down)).toContainEqual(expect.stringContaining("removed s2 and s3"));
    const up = await record(() => lab.scale(3));
    expectHealthyUpdate(up);
    expect(listEvents(up)).toHaveLength(3);
  });

  test("stop-first", async () => {
    await lab.configure("updateOrder", "stop-first");
    await changeVariable();
    const recording = await record(() => lab.up()).finally(() =>
      lab.succeed("config", "rm", "updateOrder"),
    );
    expectHealthyUpdate(recording);
    expect(listSteps(recording)).toEqual(
      expect.arrayContaining(["Stop the old version", "Start the new version"]),
    );
    expect(listCounts(recording)).toEqual(["3"]);
  });

  test("a new image with a new health check, and its rollback", async () => {
    const undo = lab.edit(APP, '"world"', '"again"');
    await lab.configure("healthPath", "/");
    expectHealthyUpdate(await record(() => lab.up()));
    const rollback = await record(() => lab.run("rollback", "--yes"));
    expectHealthyUpdate(rollback);
    expect(rollback.frames.at(-1)!.text).toContain("Canary check (skipped)");
    undo();
    await lab.succeed("config", "rm", "healthPath");
    await lab.succeed("config", "rm", "rollback");
    expectHealthyUpdate(await record(() => lab.up()));
  });

  test("a change of the template, and a new balancer, whose outage is a gap in the charts", async () => {
    lab.edit("lib/haproxy/haproxy.cfg.hbs", /^/, "# A comment\n");
    expectHealthyUpdate(await record(() => lab.up()));
    lab.edit("images/ha/Dockerfile", /$/, "LABEL changed=1\n");
    const recording = await record(() => lab.up());
    expectHealthyUpdate(recording);
    const gap = recording.frames.filter(({ headline }) => headline === "The balancer is starting");
    expect(gap).not.toEqual([]);
    for (const { text } of gap) expect(text).not.toMatch(/no errors|\d requests\/s/);
    expect(recording.frames.at(-1)!.text).toMatch(/Errors: the balancer was down for \d+ s/);
  });

  test("20 nodes, which fit on a desktop and on a phone", async () => {
    expectHealthyUpdate(await record(() => lab.scale(20)));
    await changeVariable();
    const recording = await record(() => lab.up());
    expectHealthyUpdate(recording);
    expect(listCounts(recording)).toEqual(["20"]);
    expect(listEvents(recording)).toHaveLength(3);
    for (const viewport of [PHONE, DESKTOP]) {
      await dashboard.page.setViewportSize(viewport);
      expect(await dashboard.page.evaluate("document.documentElement.scrollWidth")).toBe(
        viewport.width,
      );
      await dashboard.takeScreenshots(`20 nodes at ${viewport.width}`);
    }
    expectHealthyUpdate(await record(() => lab.scale(3)));
  });
});

describe("a failed update", () => {
  /** Asserts on all frames that the release is never shown as a success, and that the result stays. */
  function expectRejection(recording: Recording, reason: RegExp): void {
    const { frames, statuses } = recording;
    const rejected = frames.slice(frames.findIndex(({ title }) => title.includes("rejected")));
    expect(frames.filter(({ tone }) => tone === "good")).toEqual([]);
    expect(frames.flatMap(({ snapshot }) => snapshot.problems)).toEqual([]);
    for (const { text } of rejected) expect(text).toMatch(reason);
    const serving = /Serving now: s1, s2 and s3 \(previous version, image \w{12}\)\./;
    expect(frames.at(-1)!.text).toMatch(serving);
    expect(statuses.at(-1)!.output).toMatch(
      new RegExp(`was rejected[^]*${reason.source}[^]*${serving.source}`),
    );
    expect(statuses.at(-1)!.code).toBe(0);
    expectNoSecondUpdate(recording);
  }

  test("a release that crashes is shown as rejected, until an update that changes nothing", async () => {
    await lab.succeed("config", "set", "--path", "appEnv.NODE_OPTIONS", " --require=/nope.js");
    const recording = await record(tryUp);
    expectRejection(recording, /keeps crashing: exitcode 1\s+The full log of the new version/);
    // A log can contain secrets, and every user of the computer can open the dashboard.
    expect(JSON.stringify(recording)).not.toContain("nope.js");
    const [, file] = /new version: (\S+)/.exec(recording.statuses.at(-1)!.output)!;
    expect(readFileSync(resolve(lab.folder, file), "utf8")).toContain(
      "Cannot find module '/nope.js'",
    );
    await lab.succeed("config", "rm", "--path", "appEnv.NODE_OPTIONS");
    await lab.succeed("preview", "--expect-no-changes");
    expect((await dashboard.status()).output).toContain("was rejected");
    await lab.up();
    await dashboard.awaitText("#update-title", "succeeded");
    expect((await dashboard.status()).output).not.toContain("rejected");
  });

  test("a release that fails the canary check is shown with both error rates", async () => {
    const undo = lab.edit(APP, 'reply.header("vary", "accept");', "reply.code(500);");
    const recording = await record(tryUp).finally(undo);
    expectRejection(recording, /higher error rate/);
    expect(recording.frames.at(-1)!.text).toMatch(
      /step "Canary check"[^]*New version: 100\.0 % errors/,
    );
    await lab.up();
  });

  test("a node that somebody drains or kills during an update is reported", async () => {
    const undo = lab.edit("images/webapp/rootfs/etc/s6/app/run", /\n/, "\nsleep 15\n");
    const recording = await record(async () => {
      const update = tryUp();
      await dashboard.awaitText("#nodes", "spare1");
      await runHaproxyCommand(lab, "set server nodes/s2 state drain");
      await lab.container("s3").kill();
      await dashboard.awaitText(
        "#problems",
        /s2 is in maintenance: HAProxy's admin CLI[^]*s3 is stopped/,
      );
      expect(await dashboard.status()).toMatchObject({
        code: 1,
        output: expect.stringMatching(/s2 is in maintenance[^]*s3 is stopped/) as string,
      });
      await update;
    }).finally(undo);
    expectNoSecondUpdate(recording);
    expectHealthyUpdate(await record(() => lab.up()));
  });

  test.each(["SIGINT", "SIGKILL"] as const)(
    "%s is shown as an interruption, and the next update finishes it",
    async (signal) => {
      await changeVariable();
      const recording = await record(async () => {
        const update = lab.startUpdate();
        const exited = once(update, "exit");
        await dashboard.awaitText("#update-title", "canary check");
        if (signal === "SIGINT") process.kill(-update.pid!, signal);
        else spawnSync("kill", ["-KILL", ...listProcessTree(String(update.pid))]);
        await exited;
      });
      const hint =
        signal === "SIGINT"
          ? "run the same command again"
          : `npx scaling-lab start --stack ${lab.stack}`;
      for (const text of [recording.frames.at(-1)!.text, recording.statuses.at(-1)!.output]) {
        expect(text).toMatch(
          /The update was interrupted in the step "(Canary check|Replace the nodes)"/,
        );
        expect(text).toContain(hint);
      }
      expect(
        recording.frames.flatMap(({ snapshot }) => snapshot.nodes).filter(({ command }) => command),
      ).toEqual([]);
      expect(await lab.run("start")).toMatchObject({ code: 0 });
      await eventually(async () => expect(dashboard.last.tone).toBe("good"));
    },
  );
});

describe("the verdict of up", () => {
  const BROKEN_AGENT =
    /The gossip agent of (\w+) does not respond; its log says: Error decoding '\/etc\/serf\/extra\.json'/;
  const breakAgent = (image: string) => {
    const file = join(lab.folder, `images/${image}/rootfs/etc/serf/extra.json`);
    writeFileSync(file, '{ "profile": "local", }\n');
    return () => rmSync(file);
  };

  test("a new balancer whose agent does not start fails up, also when it is repeated, as status says", async () => {
    const undo = breakAgent("ha");
    try {
      for (const { code, output } of [await tryUp(), await tryUp(), await dashboard.status()]) {
        expect(BROKEN_AGENT.exec(output)?.[1]).toBe("ha");
        expect(output).toContain(`docker logs ${lab.stack}-ha`);
        expect(output).not.toMatch(/Done|s6-svc/);
        expect(code).not.toBe(0);
      }
      await dashboard.awaitText("#update", /The update failed in the step "Check the site"/);
    } finally {
      undo();
    }
    expect(await lab.up()).not.toContain("warning");
  });

  test("an added node that serves between its crashes fails up with its own error", async () => {
    // Only s4 crashes: at once in its first run, and a few seconds into each later one.
    const crash = `
      if [ "$(own-name)" = s4 ]; then
        (if [ -e /tmp/ran ]; then sleep 6; fi; touch /tmp/ran; echo "Error: out of luck"; sleep 0.2; s6-svscanctl -t /etc/s6) &
      fi\n`;
    const undo = lab.edit("images/webapp/rootfs/etc/s6/app/run", /\n/, crash);
    await lab.up();
    await lab.configure("nodeCount", 4);
    const { code, output } = await tryUp();
    expect(output).toMatch(
      /error: s4 is failing: it keeps crashing; its log says: Error: out of luck/,
    );
    expect(code).not.toBe(0);
    await eventually(async () =>
      expect((await dashboard.status()).output).toContain("s4 is failing: it keeps crashing"),
    );
    expect(await lab.scale(3)).toContain("Done: removed s4.");
    undo();
    await lab.up();
  });

  test("the problem of a container that the update has not created is a warning, also without changes", async () => {
    await lab.shell(`docker exec ${lab.stack}-ha s6-svc -d /etc/s6/serf`);
    await dashboard.awaitText("#problems", "The gossip agent of ha does not respond.");
    const warning = /warning: The gossip agent of ha does not respond\. Run:\s+(docker exec .*)/;
    expect(await lab.up()).toMatch(warning);
    const [, command] = warning.exec(await lab.scale(4))!;
    await lab.shell(command);
    await eventually(async () => expect(await dashboard.status()).toMatchObject({ code: 0 }));
    await lab.scale(3);
  });
});
