/** The autoscaler on a lab whose nodes handle five requests at the same time. */
import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { watchConfigurator } from "../../../../lib/haproxy/client";
import type { WatchReply } from "../../../../lib/haproxy/protocol/watch";
import { autoscaleTo } from "../../../support/lab/autoscaler";
import { LabCheckout } from "../../../support/lab/checkout";
import { underLoad } from "../../../support/traffic/load";
import { eventually, names, portOf, runningServers } from "../../../support/lab/observe";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-scale");
  await lab.configure("nodeCapacity", 5);
  await lab.configure("statsPassword", "correct horse 1");
  await lab.succeed("config", "set", "--path", "appEnv.DELAY_MS", "100", "--stack", lab.stack);
  await lab.up();
});
afterAll(() => lab.remove());

/** 80 requests per second, 100 ms each. Two nodes can handle them, but at a utilization above 70 %. */
const LOAD = { rate: 40 };
const OPTIONS = ["--min", "2", "--max", "4", "--window", "5"];

/** Starts the autoscaler. @returns its process, and an array that receives its output lines */
function start(): { child: ChildProcess; lines: string[] } {
  const command = ["tools/pulumi/bin/scaling-lab", "autoscale", "--stack", lab.stack];
  const child = spawn(process.execPath, [...command, ...OPTIONS], {
    cwd: lab.folder,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const lines: string[] = [];
  for (const stream of [child.stdout, child.stderr]) {
    createInterface({ input: stream }).on("line", (line) => lines.push(line));
  }
  return { child, lines };
}

const countNodes = async () => Object.keys(await runningServers(lab)).length;

test("the autoscaler adds nodes under load and removes them afterwards; no request is lost", async () => {
  const { child, lines } = start();
  const exited = new Promise((resolve) => child.on("close", resolve));
  try {
    const awaitScaleUp = () =>
      eventually(async () => expect(await countNodes()).toBeGreaterThanOrEqual(3));
    const { lost } = await underLoad(lab, awaitScaleUp, LOAD);
    expect(lost).toEqual([]);
    await eventually(async () => expect(await countNodes()).toBe(2));
    const change = /load \d+: 2 → [34] nodes; done in [\d.]+ s/;
    expect(lines.join("\n")).toMatch(change);
    expect(await readNote(change)).toMatch(change);
  } finally {
    child.kill("SIGINT");
    await exited;
  }
  const args = ["preview", "--refresh", "--expect-no-changes", "--stack", lab.stack];
  expect(await lab.pulumi(...args)).toMatchObject({ code: 0 });
});

/** Returns the first matching note that the balancer sends to the live page. */
async function readNote(wanted: RegExp): Promise<string> {
  const watching = new AbortController();
  let note = "";
  const onReply = (reply: WatchReply) => {
    const event = "event" in reply ? reply.event : undefined;
    if (event?.what !== "note" || !wanted.test(event.text)) return;
    note = event.text;
    watching.abort();
  };
  const signal = AbortSignal.any([watching.signal, AbortSignal.timeout(5000)]);
  const { Id } = await lab.container("ha").inspect();
  await watchConfigurator(Id, onReply, signal).catch(() => undefined);
  return note;
}

test("the autoscaler survives a balancer that is unresponsive for a while", async () => {
  const { child, lines } = start();
  const exited = new Promise((resolve) => child.on("close", resolve));
  try {
    await eventually(() => Promise.resolve(expect(lines).toHaveLength(1)));
    await lab.container("ha").pause();
    // Longer than the time after which the autoscaler checks whether the site still exists.
    await delay(13_000);
    await lab.container("ha").unpause();
    const awaitScaleUp = () =>
      eventually(async () => expect(await countNodes()).toBeGreaterThanOrEqual(3));
    await underLoad(lab, awaitScaleUp, LOAD);
    await eventually(async () => expect(await countNodes()).toBe(2));
  } finally {
    child.kill("SIGINT");
    await exited;
  }
});

test("the autoscaler refuses an update that would change more than the number of nodes", async () => {
  const { child, lines } = start();
  const exited = new Promise((resolve) => child.on("close", resolve));
  try {
    await eventually(() => Promise.resolve(expect(lines).toHaveLength(1)));
    await lab.configure("serverTimeout", 5000);
    const awaitRefusal = () =>
      eventually(() => {
        expect(lines.join("\n")).toMatch(/refused, because an update would also change/);
        return Promise.resolve();
      });
    await underLoad(lab, awaitRefusal, LOAD);
    expect(Object.keys(await runningServers(lab))).toEqual(names(2));
  } finally {
    child.kill("SIGINT");
    await exited;
    await lab.succeed("config", "rm", "serverTimeout", "--stack", lab.stack);
  }
});

test.each([
  ["appEnv.A", "b", "s1"],
  ["nodeMemory", "300", "s1"],
  ["drainTimeout", "7", "haproxy.cfg"],
])("the autoscaler does not deploy %s", async (key, value, changed) => {
  const config = (...words: string[]) =>
    lab.succeed("config", ...words, "--path", "--stack", lab.stack);
  await config("set", key, value);
  const output = await autoscaleTo(lab, 3);
  await config("rm", key);
  expect(output).toMatch(new RegExp(`refused, .* would also change .*${changed}`));
  expect(Object.keys(await runningServers(lab))).toEqual(names(2));
});

test("if too many requests are queued, the balancer returns 503 with Retry-After", async () => {
  const port = portOf(lab, "httpPort");
  const responses = await Promise.all(
    Array.from({ length: 200 }, () => fetch(`http://127.0.0.1:${port}/`)),
  );
  const refused = responses.filter(({ status }) => status === 503);
  expect(refused.length).toBeGreaterThan(0);
  expect(refused.length).toBeLessThan(150);
  expect(refused.every(({ headers }) => headers.get("retry-after") === "1")).toBe(true);
});
