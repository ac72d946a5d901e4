/** Measures the README's figures: a good, a crashing and an unhealthy release, with Docker Compose and in both update orders. */
import { setTimeout as delay } from "node:timers/promises";
import { quantile } from "../../tools/live/load";
import { LabCheckout } from "../support/lab/checkout";
import { eventually, get } from "../support/lab/observe";
import { RolloutSite, type Fault } from "../support/lab/rolloutSite";
import { underLoads } from "../support/traffic/load";

const ROUNDS = 3;
const START_MS = 2000;
/** The load runs for this long before and after each update. */
const MARGIN_MS = 3000;
/** The clients outlast the 30 s for which a stop-first update holds a request. */
const LOAD = {
  expectedStatuses: { GET: 200, POST: 200 },
  rate: 25,
  postRate: 2.5,
  timeoutMs: 45_000,
};

type Deploy = () => Promise<unknown>;

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-figures"));
  await site.lab.configure("nodeCount", 1);
});
afterAll(() => site.remove());

const pulumiUp = () => site.lab.succeed("up", "--yes", "--stack", site.lab.stack);
const readPage = () => get(site.port).then(({ body }) => body, String);

/** Returns once the command has, and a good version responds. */
async function release(deploy: Deploy, fault?: Fault): Promise<void> {
  site.change(fault, START_MS);
  await deploy();
  if (!fault) await eventually(async () => expect(await readPage()).toBe(site.version));
}

async function measureOnce(deploy: Deploy, fault?: Fault) {
  let seconds = 0;
  const work = async () => {
    await delay(MARGIN_MS);
    const began = performance.now();
    await release(deploy, fault);
    seconds = (performance.now() - began) / 1000;
    await delay(MARGIN_MS);
  };
  const [{ exchanges, lost, sent }] = await underLoads([site.port], work, LOAD);
  const longestWait = Math.max(...exchanges.map(({ took }) => took)) / 1000;
  const serves = /^v\d+$/.test(await readPage());
  if (!serves) await release(deploy);
  return { seconds, longestWait, sent, lost: lost.length, serves };
}

/** Prints the figures of several releases. */
async function measure(deploy: Deploy, fault?: Fault) {
  const rounds = [];
  for (let round = 0; round < ROUNDS; round++) rounds.push(await measureOnce(deploy, fault));
  const durations = rounds.map(({ seconds }) => seconds);
  const figures = [
    `median ${quantile(durations, 0.5).toFixed(1)} s`,
    `longest wait ${Math.max(...rounds.map(({ longestWait }) => longestWait)).toFixed(1)} s`,
    `lost ${rounds.map(({ lost, sent }) => `${lost} of ${sent}`).join(", ")}`,
  ];
  const title = `${expect.getState().currentTestName} (${fault ?? "good"})`;
  process.stderr.write(`${title}: ${figures.join("; ")}\n`);
  return rounds;
}

test("Docker Compose loses requests, and stays down after a crashing or unhealthy release", async () => {
  const composeUp = () => site.compose("up", "--detach", "--build");
  await release(composeUp);
  for (const { lost } of await measure(composeUp)) expect(lost).toBeGreaterThan(0);
  for (const { serves } of await measure(composeUp, "crashes")) expect(serves).toBe(false);
  for (const { serves } of await measure(composeUp, "unhealthy")) expect(serves).toBe(false);
  await site.compose("down");
});

test.each(["start-first", "stop-first"])("%s loses no request", async (order) => {
  await site.lab.configure("updateOrder", order);
  const expectRejection = () => expect(pulumiUp()).rejects.toThrow("keeps crashing");
  await release(pulumiUp);
  const rounds = [...(await measure(pulumiUp)), ...(await measure(expectRejection, "crashes"))];
  for (const round of rounds) expect(round).toMatchObject({ lost: 0, serves: true });
});

test.each(["start-first", "stop-first"])("%s rejects an unhealthy release", async (order) => {
  await site.lab.configure("updateOrder", order);
  const expectRejection = () => expect(pulumiUp()).rejects.toThrow("returned 500");
  await release(pulumiUp);
  for (const round of await measure(expectRejection, "unhealthy")) {
    expect(round).toMatchObject({ lost: 0, serves: true });
  }
});
