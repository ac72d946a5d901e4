/** What the switch from Docker Compose, and the first release after it, do to the data. */
import { once } from "node:events";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { eventually, inContainer, portOf } from "../../../../support/lab/observe";
import { Ledger } from "../../../../support/ledger/ledger";
import { asReleased } from "../../../../support/releases/release";
import { previewUpdate } from "../../../../support/shop/preview";

/** The last release that kept the original containers forever. */
const KEEPS_ORIGINALS = "e1695f1b";
const PROJECT = "e2e-switch-rows-ledger";
const ORIGINAL = `${PROJECT}-web-1`;
const NAMED_VOLUME = [{ volumes: ["data:/data"] }, { data: {} }] as const;

let lab: LabCheckout;
let ledger: Ledger;

const tryUp = () => lab.pulumi("up", "--yes", "--skip-preview", "--stack", lab.stack);
const listOriginals = async () =>
  (await ledger.run("docker compose ps --all --format '{{.Name}} {{.State}}'")).trim();

async function startWithCompose(volume: string, web: object = {}, volumes: object = {}) {
  ledger.writeDockerfile({ volume });
  ledger.writeComposeFile(web, volumes);
  await ledger.run("docker compose up --detach --build");
}

beforeEach(async () => {
  lab = await LabCheckout.create("e2e-switch-rows");
  ledger = new Ledger(PROJECT, portOf(lab, "httpPort"));
  await lab.configure("app", ledger.composeFile);
  await lab.configure("nodeCount", 1);
  await lab.configure("compareSeconds", 2);
});

afterEach(async () => {
  await lab.run("clean", "--yes", "--volumes");
  await ledger.run("docker compose down --volumes --rmi local");
  await lab.remove(PROJECT);
  ledger.remove();
});

describe("two writers", () => {
  test("a named volume has one writer at a time, and the summary announces the pause", async () => {
    await startWithCompose("", ...NAMED_VOLUME);
    const preview = await lab.succeed("preview", "--stack", lab.stack);
    await ledger.whileWriting(() => lab.up());
    await ledger.expectAllRows(["s1"]);
    expect(preview.replace(/\s+/g, " ")).toContain(
      "the site is down until the nodes serve, because s1 writes to",
    );
    expect((await previewUpdate(lab)).changed).toEqual([]);
  });

  test("an explicit stop-first switches with several nodes", async () => {
    await startWithCompose(
      "",
      { ...NAMED_VOLUME[0], deploy: { update_config: { order: "stop-first" } } },
      NAMED_VOLUME[1],
    );
    await lab.scale(2);
    const { State: original } = await engine.getContainer(ORIGINAL).inspect();
    const { State: node } = await lab.container("s1").inspect();
    expect(Date.parse(node.StartedAt)).toBeGreaterThan(Date.parse(original.FinishedAt));
  });

  test("after a failed switch, the original serves alone, and the next attempt succeeds", async () => {
    await startWithCompose("/data", { restart: "always" });
    ledger.setVersion("broken");
    const { code, output } = await ledger.whileWriting(tryUp);
    await ledger.expectAllRows();
    expect(code).not.toBe(0);
    expect(output).toContain("this version is broken");
    // The site is down, so the switch must not wait for its deadline.
    expect(output).not.toContain("not serving after");
    expect(output).toContain(`Serving now: ${ORIGINAL} (started by Docker Compose)`);
    await expect(lab.container("s1").inspect()).rejects.toThrow("No such container");
    const { HostConfig } = await engine.getContainer(ORIGINAL).inspect();
    expect(HostConfig.RestartPolicy?.Name).toBe("always");

    ledger.setVersion("2");
    await ledger.whileWriting(() => lab.up());
    await ledger.expectAllRows(["s1"]);
  });

  test("the original returns if the node cannot be created, and never stops for a failed build", async () => {
    await startWithCompose("/data");
    const { State: before } = await engine.getContainer(ORIGINAL).inspect();
    const undo = lab.edit("images/ha/Dockerfile", /$/, "\nRUN sleep 5 && false\n");
    expect((await tryUp()).code).not.toBe(0);
    expect((await engine.getContainer(ORIGINAL).inspect()).State).toEqual(before);
    undo();

    await ledger.run(`printf '\\nENTRYPOINT ["missing"]' >>Dockerfile`);
    expect((await ledger.whileWriting(tryUp)).output).toContain('exec: "missing"');
    await ledger.expectAllRows();
  });

  test.each([
    ["SIGKILL", "the original has stopped"],
    ["SIGKILL", "the node runs"],
    ["SIGINT", "the node runs"],
  ] as const)("a switch that gets %s when %s can be run again", async (signal, moment) => {
    await startWithCompose("/data");
    const isDue = async () =>
      moment === "the node runs"
        ? (await lab.container("s1").inspect()).State.Running
        : !(await engine.getContainer(ORIGINAL).inspect()).State.Running;
    await ledger.whileWriting(async () => {
      const update = lab.startUpdate();
      await eventually(async () => expect(await isDue()).toBe(true));
      process.kill(-update.pid!, signal);
      await once(update, "exit");
      expect(await lab.run("start")).toMatchObject({ code: 0 });
    });
    await ledger.expectAllRows(["s1"]);
    expect(await listOriginals()).toBe(`${ORIGINAL} exited`);
  });

  test.each(["start-first", "stop-first"])(
    "with %s, the original gets its grace period",
    async (order) => {
      await startWithCompose(
        "",
        { ...NAMED_VOLUME[0], environment: { SAVE_SECONDS: 3 } },
        NAMED_VOLUME[1],
      );
      await lab.configure("updateOrder", order);
      await ledger.fill();
      await lab.up();
      expect((await engine.getContainer(ORIGINAL).inspect()).State.ExitCode).toBe(0);
      expect((await ledger.read("s1")).rows).toEqual(ledger.acknowledged);
    },
  );
});

describe("data that the nodes would lack", () => {
  test("a database outside the volumes is refused, and the printed remedy keeps every row", async () => {
    await startWithCompose("");
    await ledger.run(`docker exec ${ORIGINAL} install -D /version /app/uploads/photo`);
    await ledger.whileWriting(async () => {
      const { code, output } = await tryUp();
      expect(code).not.toBe(0);
      expect(await lab.leftovers()).toEqual([]);
      const [, remedy, command] = /to keep it, (.*) repeat the switch: (.+?);/.exec(output)!;
      ledger.writeComposeFile({ volumes: remedy.match(/(?<="- )[^"]+/g) });
      await ledger.run(command);
      await lab.up();
    });
    await ledger.expectAllRows(["s1"]);
    expect(await inContainer(lab, "s1", "cat", "/app/uploads/photo")).toBe("1");
  });

  test("empty folders for uploads and mounted files are not refused", async () => {
    await ledger.run("touch extra.db");
    const volumes = ["data:/data", "./extra.db:/app/extra.db", "avatars:/app/media/avatars"];
    await startWithCompose("", { volumes }, { data: {}, avatars: {} });
    await ledger.run(`docker exec ${ORIGINAL} mkdir -p /app/uploads/2027`);
    await lab.up();
    expect((await ledger.read()).node).toBe("s1");
  });

  test("a stopped original with uploads is switched, and no release removes it", async () => {
    await startWithCompose("/data");
    await ledger.run(`docker exec ${ORIGINAL} install -D /version /app/uploads/photo`);
    const [, command] = /: \/app\/uploads; .* disposable, first run: (.+)/.exec(
      (await tryUp()).output,
    )!;
    await ledger.run(command);
    await lab.up();
    ledger.setVersion("2");
    expect(await lab.up()).toContain(`${ORIGINAL}:/app/uploads can have data that the nodes lack`);
    expect(await listOriginals()).toBe(`${ORIGINAL} exited`);
  });

  test("replicas with their own volumes are refused, and no release removes them", async () => {
    await startWithCompose("/data", { ports: [], expose: [8000], deploy: { replicas: 2 } });
    const { output } = await tryUp();
    expect(await lab.leftovers()).toEqual([]);
    const [, command] = /own volume at \/data, .* disposable, first run: (.+)/.exec(output)!;
    expect(command).toBe(`docker stop ${PROJECT}-web-2`);
    await ledger.run(command);
    await lab.up();
    ledger.setVersion("2");
    await lab.up();
    expect(await listOriginals()).toBe(`${ORIGINAL} exited\n${PROJECT}-web-2 exited`);
  });
});

describe("old code", () => {
  test("the first successful release removes the original, and Compose still gets every row back", async () => {
    await startWithCompose("/data");
    await ledger.whileWriting(async () => {
      await lab.up();
      ledger.setVersion("broken");
      expect((await tryUp()).code).not.toBe(0);
      expect(await listOriginals()).toBe(`${ORIGINAL} exited`);

      ledger.setVersion("2");
      expect(await lab.succeed("preview", "--stack", lab.stack)).toContain(`Removes ${ORIGINAL}`);
      await lab.up();
      expect(await listOriginals()).toBe("");
      expect((await previewUpdate(lab)).changed).toEqual([]);

      await lab.run("clean", "--yes");
      await ledger.run("docker compose up --detach");
    });
    await ledger.expectAllRows();
    expect(await listOriginals()).toBe(`${ORIGINAL} running`);
  });

  test("a site that switched earlier loses its original with a release of a variable", async () => {
    await startWithCompose("/data");
    await ledger.fill();
    await ledger.run("docker compose stop web");
    await asReleased(lab, KEEPS_ORIGINALS).up();
    await lab.succeed("config", "set", "--path", "appEnv.COLOUR", "blue", "--stack", lab.stack);
    await ledger.whileWriting(() => lab.up());
    expect(await listOriginals()).toBe("");
    await ledger.expectAllRows(["s1"]);
  });
});
