/** Measures the README's figures: an update under load with Docker Compose, and with the README's command. */
import { setTimeout as delay } from "node:timers/promises";
import { quantile } from "../../../tools/live/load";
import { LabCheckout } from "../../support/lab/checkout";
import { eventually, get } from "../../support/lab/observe";
import { RolloutSite } from "../../support/lab/rolloutSite";
import { underLoads } from "../../support/traffic/load";
import { openPage, whileVisiting } from "../../support/traffic/visitors";

const ROUNDS = 3;
const START_MS = 2000;
const SLOW_SECONDS = 5;
const LOAD = { expectedStatuses: { GET: 200, POST: 200 }, rate: 25, postRate: 2.5 };

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-figures"));
});
afterAll(() => site.remove());

const awaitVersion = () =>
  eventually(async () => expect((await get(site.port)).body).toBe(site.version));

const getSlowPage = () => openPage(site.port, `/slow?seconds=${SLOW_SECONDS}`);

/** Times a command until it has returned and the new version responds. */
async function measureOnce(deploy: () => Promise<unknown>) {
  site.change(undefined, START_MS);
  let seconds = 0;
  const work = async () => {
    await delay(SLOW_SECONDS * 1000);
    const began = performance.now();
    await deploy();
    await awaitVersion();
    seconds = (performance.now() - began) / 1000;
  };
  const { lost, sent, visits } = await whileVisiting(getSlowPage, 1000, async () => {
    const [load] = await underLoads([site.port], work, LOAD);
    return load;
  });
  const lostVisits = visits.filter((status) => status !== 200);
  return { seconds, sent: sent + visits.length, lost: lost.length + lostVisits.length };
}

/** Deploys once without load, and then prints the figures of several updates. @returns the lost requests of each */
async function measure(title: string, deploy: () => Promise<unknown>): Promise<number[]> {
  await deploy();
  await awaitVersion();
  const rounds = [];
  for (let round = 0; round < ROUNDS; round++) rounds.push(await measureOnce(deploy));
  const durations = rounds.map(({ seconds }) => seconds);
  const losses = rounds.map(({ lost, sent }) => `${lost} of ${sent}`).join(", ");
  process.stderr.write(
    `${title}: median ${quantile(durations, 0.5).toFixed(1)} s; lost ${losses}\n`,
  );
  return rounds.map(({ lost }) => lost);
}

test("an update loses requests with Docker Compose, and none with Pulumi", async () => {
  const composeUp = () => site.compose("up", "--detach", "--build");
  expect(await measure("docker compose up", composeUp)).not.toContain(0);
  await site.compose("down");
  const pulumiUp = () => site.lab.succeed("up", "--yes", "--stack", site.lab.stack);
  expect(await measure("pulumi up", pulumiUp)).toEqual(Array(ROUNDS).fill(0));
});
