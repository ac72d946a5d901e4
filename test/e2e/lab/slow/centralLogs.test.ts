/** Central logs: a fault of the log collector loses no log line and no request. */
import { setTimeout as delay } from "node:timers/promises";
import { readLogs } from "../../../../lib/engine/logs";
import { LabCheckout } from "../../../support/lab/checkout";
import { LIGHT_LOAD, underLoad } from "../../../support/traffic/load";
import { eventually, inContainer, names } from "../../../support/lab/observe";

/** How long the collector is unavailable, ms. */
const OUTAGE_MS = 8000;
const NODES = names(2);

let lab: LabCheckout;
/** The preview of turning on central logs in a running lab. */
let preview: string;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-central");
  await lab.up();
  await lab.configure("centralLogs", "true");
  preview = await lab.succeed("preview", "--stack", lab.stack);
  await lab.up();
});
afterAll(() => lab.remove());

/** The log lines of the application. s6-log writes each line to two places, with slightly different times. */
const linesOf = (log: string) =>
  [...log.matchAll(/^([-\d]+ [:.\d]+) {2}(app: .*)$/gm)].map(([, time, text]) => ({ time, text }));

async function readCollected(node: string): Promise<{ time: string; text: string }[]> {
  const files = `cat /var/log/central/${node}.log.1 /var/log/central/${node}.log 2>/dev/null || true`;
  const lines = (await inContainer(lab, "logs", "sh", "-c", files)).split("\n");
  // If the connection breaks, a line can be sent twice.
  const distinct = [...new Set(lines)];
  // A full disk can cut a line short. The complete line must follow directly.
  const complete = distinct.filter((line, index) => !distinct[index + 1]?.startsWith(line));
  return linesOf(complete.join("\n"));
}

const collector = () => lab.container("logs");

/** The volume with the collected files. */
const volume = async () => (await collector().inspect()).Mounts[0].Name!;

test("the preview shows one new container and the containers that it replaces", () => {
  expect(preview).toMatch(/\+ +docker:index:Container logs create/);
  expect(preview).toMatch(/\+ 1 to create\n/);
  expect(preview).toMatch(/\+-3 to replace\n/);
  expect(preview).not.toContain("Image");
});

const FAULTS: [string, () => Promise<unknown>][] = [
  ["restarted", () => collector().restart()],
  [
    "killed and missing",
    async () => {
      await collector().kill();
      await delay(OUTAGE_MS);
      await collector().start();
    },
  ],
  [
    "too slow",
    async () => {
      await collector().pause();
      await delay(OUTAGE_MS);
      await collector().unpause();
    },
  ],
  [
    "removed",
    async () => {
      await collector().remove({ force: true });
      await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
    },
  ],
  [
    "full",
    async () => {
      const disk = "/var/log/central";
      await inContainer(lab, "logs", "sh", "-c", `head -c 100M /dev/zero >${disk}/filler || true`);
      await delay(OUTAGE_MS);
      await inContainer(lab, "logs", "rm", `${disk}/filler`);
    },
  ],
];

/** The current time in the format of s6-log. */
const now = () => new Date().toISOString().replace("T", " ").replace("Z", "");

test.each(FAULTS)("collector %s: no request and no log line is lost", async (what, cause) => {
  if (what === "full") await replaceVolume();
  const began = now();
  let from = "";
  let to = "";
  const { sent, lost } = await underLoad(
    lab,
    async () => {
      await delay(1000);
      from = now();
      await cause();
      to = now();
      await delay(1000);
    },
    // A slow collector has to get enough lines to fill the pipes.
    what === "too slow" ? { rate: 100 } : LIGHT_LOAD,
  );
  expect(lost).toEqual([]);
  let lines = 0;
  let duringFault = 0;
  for (const node of NODES) {
    const isNew = ({ time }: { time: string }) => time >= began;
    const written = linesOf(await readLogs(lab.container(node))).filter(isNew);
    const texts = (entries: typeof written) => entries.map(({ text }) => text).sort();
    await eventually(async () =>
      expect(texts((await readCollected(node)).filter(isNew))).toEqual(texts(written)),
    );
    lines += written.length;
    duringFault += written.filter(({ time }) => time >= from && time <= to).length;
  }
  console.log(
    `collector ${what}: ${sent} GETs, ${lost.length} lost; ${lines} lines written, all arrived, ` +
      `${duringFault} of them written during the fault`,
  );
  expect(lines).toBeGreaterThan(sent / 2);
});

/** Replaces the collector's volume with a small one, which the test can fill. */
async function replaceVolume(): Promise<void> {
  const { engine } = lab.host;
  const Name = await volume();
  const { Labels } = await engine.getVolume(Name).inspect();
  await collector().remove({ force: true });
  await engine.getVolume(Name).remove();
  const DriverOpts = { type: "tmpfs", device: "tmpfs", o: "size=60m" };
  await engine.createVolume({ Name, Labels, Driver: "local", DriverOpts });
  await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
}

test("the last lines of a node that stops are collected, and npx scaling-lab logs shows them", async () => {
  await lab.container("s2").stop();
  const { code, output } = await lab.run("logs", "--central", "--node", "s2");
  expect(code).toBe(0);
  expect(output.trimEnd().split("\n").at(-1)).toMatch(/s2 +app: stopping$/);
});

test("destroy keeps the volume and shows its name; npx scaling-lab clean removes it", async () => {
  const name = await volume();
  const destroy = ["destroy", "--yes", "--skip-preview", "--stack", lab.stack];
  expect(await lab.succeed(...destroy)).toContain(`docker volume rm ${name}`);
  expect(await lab.leftovers()).toEqual([name]);
  await lab.host.engine.getVolume(name).remove();
  await lab.up();
  expect(await lab.run("clean", "--yes")).toMatchObject({ code: 0 });
  expect(await lab.leftovers()).toEqual([]);
});
