import { join } from "node:path";
import { findFreePortRange } from "../lib/checks/freePorts";
import { ignoreErrors } from "../lib/engine/errors";
import { poll } from "../lib/engine/poll";
import { spawnAsync } from "../lib/engine/spawnAsync";
import { imageNames } from "../lib/plan/topology";
import { command } from "../tools/cli/command";
import { formatTable } from "../tools/cli/table";
import { progress } from "../tools/setup/progress";
import { Stack } from "../tools/stack/stack";
import { quantile, sendDuring } from "../tools/live/load";
import { measureBalancerCpu } from "./bench/balancerCpu";
import { MANY_NODES, timePulumi } from "./bench/pulumiTimes";
import { deploy, withTemporarySite } from "./temporarySite";

const STACK = "bench";
const ROUNDS = 3;
const NODES = 10;
/** Requests per second while a new version replaces the nodes. */
const REQUEST_RATE = 20;
/** The jobs with plain `pulumi`. A target is the highest acceptable ratio of this site's duration to a plain program's. */
const PULUMI_JOBS = [
  ["preview", "pulumi preview, without a change", 0.8],
  ["oneMore", "pulumi up --skip-preview, one more node", 1.1],
  ["oneLess", "pulumi up --skip-preview, one node less", 1.3],
  ["manyMore", `2 → ${MANY_NODES} nodes, until all respond`, 1.25],
  // The plain program kills its nodes, and the lab drains and stops them, so this has no target.
  ["manyLess", `${MANY_NODES} → 2 nodes`, undefined],
] as const;
/** These have no target, because Compose runs the images without s6 and Serf, and has no state, checks or rollout. */
const SCENARIOS = {
  firstDeployment: `0 → ${NODES} nodes, until all respond`,
  noChange: `${NODES} nodes, without a change`,
  scaleUp: `${NODES} → ${NODES + 1} nodes, without the time of a run that changes nothing`,
};
const RESPONSE_TIMEOUT_MS = 180_000;

/** Times of this site and of the program it is compared with, measured one after the other. */
type Pair = [site: number, other: number];

type Durations = Record<string, number>;

/** Returns the duration of `work` in seconds. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}

/**
 * Formats a table row with the median durations and the median ratio.
 *
 * @param target the highest acceptable ratio, if there is one
 */
export function formatBenchmarkRow(
  label: string,
  otherName: string,
  pairs: Pair[],
  { target, unit = "s" }: { target?: number; unit?: string } = {},
): string[] {
  const median = (select: (pair: Pair) => number) => quantile(pairs.map(select), 0.5);
  const ratio = median(([site, other]) => site / other);
  const siteTime = median(([site]) => site).toFixed(1);
  const otherTime = median(([, other]) => other).toFixed(1);
  const verdict =
    target === undefined ? "" : `at most ${target}${ratio > target ? ", missed" : ""}`;
  return [
    label,
    `${siteTime} ${unit}`,
    `${otherName}: ${otherTime} ${unit}`,
    ratio.toFixed(2),
    verdict,
  ];
}

/** Measures the duration of each of the {@link SCENARIOS} in seconds. */
async function measure(
  url: string,
  deploy: (nodes: number) => Promise<unknown>,
): Promise<Durations> {
  const waitForNodes = (nodes: number) => {
    const tags = new Set<string>();
    const recordTag = () =>
      fetch(url)
        .then(
          async (response) =>
            response.ok && tags.add(((await response.json()) as { tag: string }).tag),
        )
        // `fetch` reports every failed connection as a TypeError.
        .catch(ignoreErrors(TypeError));
    const timing = { everyMs: 10, withinMs: RESPONSE_TIMEOUT_MS };
    return poll(recordTag, () => tags.size === nodes, timing);
  };
  const timeScaling = async (nodes: number) => {
    const [seconds] = await Promise.all([timed(() => waitForNodes(nodes)), deploy(nodes)]);
    return seconds;
  };
  const firstDeployment = await timeScaling(NODES);
  const noChange = await timed(() => deploy(NODES));
  const scaleUp = (await timeScaling(NODES + 1)) - noChange;
  return { firstDeployment, noChange, scaleUp };
}

/** Runs an update under load. Returns its duration and how many requests were lost. */
async function measureUpdate(url: string, update: () => Promise<unknown>) {
  let seconds = 0;
  const timeUpdate = async () => {
    seconds = await timed(update);
  };
  const sent = await sendDuring(url, () => REQUEST_RATE, timeUpdate);
  return { seconds, lost: `${sent.filter(({ lost }) => lost).length} of ${sent.length}` };
}

/** Compares the deployment times of this site and of Docker Compose, which runs the same images without s6 and Serf. */
async function compareDeployments(stack: Stack, url: string): Promise<string[][]> {
  const port = await findFreePortRange("bench-compose", 1);
  const composeUrl = `http://127.0.0.1:${port}/`;
  const { webapp, ha } = imageNames({ namePrefix: `${STACK}-`, stack: STACK });
  const env = { ...process.env, WEBAPP_IMAGE: webapp, HA_IMAGE: ha, HTTP_PORT: String(port) };
  const compose = (command: string, version = "1") =>
    spawnAsync(`docker compose --project-name bench ${command}`.split(" "), {
      cwd: join(__dirname, "bench"),
      env: { ...env, VERSION: version },
    });
  const up = (nodes: number) => `up --detach --build --scale webapp=${nodes}`;
  const rounds: Record<"site" | "other", Durations>[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    progress.show(`Docker Compose, round ${round + 1} of ${ROUNDS}`);
    await stack.destroy({ onEvent: () => undefined });
    const site = await measure(url, (nodeCount) => deploy(stack, { nodeCount }));
    const other = await measure(composeUrl, (nodes) => compose(up(nodes))).finally(() =>
      compose("down --timeout 1"),
    );
    rounds.push({ site, other });
  }
  progress.show("Docker Compose, a new version under load");
  await deploy(stack, { nodeCount: 2 });
  const site = await measureUpdate(url, () => deploy(stack, { appEnv: '{"VERSION":"2"}' }));
  await compose(up(2));
  const other = await measureUpdate(composeUrl, () => compose(up(2), "2")).finally(() =>
    compose("down --timeout 1"),
  );
  const versions = [
    formatBenchmarkRow("a new version of 2 nodes", "Compose", [[site.seconds, other.seconds]]),
    [`lost requests, at ${REQUEST_RATE} per second`, site.lost, `Compose: ${other.lost}`, "", ""],
  ];
  const deployments = Object.entries(SCENARIOS).map(([scenario, label]) => {
    const pairs = rounds.map(({ site, other }): Pair => [site[scenario], other[scenario]]);
    return formatBenchmarkRow(label, "Compose", pairs);
  });
  return [...deployments, ...versions];
}

/** Compares the main jobs with a plain `@pulumi/docker` program of the same containers. */
async function compareWithPlainProgram(): Promise<string[][]> {
  const rounds = await timePulumi(STACK);
  return PULUMI_JOBS.map(([job, label, target]) => {
    const pairs = rounds.map(({ site, plain }): Pair => [site[job], plain[job]]);
    return formatBenchmarkRow(label, "plain program", pairs, { target });
  });
}

/** This has no target, because the minimal file has none of the site's features. */
async function compareWithMinimalConfig(url: string): Promise<string[]> {
  const pairs = await measureBalancerCpu({ container: `${STACK}-ha`, url });
  const label = "HAProxy's CPU time per request";
  return formatBenchmarkRow(label, "minimal haproxy.cfg", pairs, { unit: "µs" });
}

export default command({
  about: "Compares its speed with Compose, a plain Pulumi program and a minimal HAProxy.",
  details:
    "All are measured in one run, because durations depend on the machine. Takes about 10 minutes, and prints a table.",
  supports: "independent",
  touches: ["temporary", "machine"],
  options: {},
  async run(_values, _operands, context) {
    const stack = new Stack(STACK);
    // There are not enough free ports for all nodes.
    await withTemporarySite(context, stack, { nodePorts: 0 }, async ({ url }) => {
      const header = ["", "this site", "compared with", "ratio", "target"];
      const rows = [
        ...(await progress.during(
          "Comparison 1 of 3",
          "a plain Pulumi program",
          compareWithPlainProgram,
        )),
        await progress.during("Comparison 2 of 3", "a minimal haproxy.cfg", () =>
          compareWithMinimalConfig(url),
        ),
        ...(await progress.during("Comparison 3 of 3", "Docker Compose", () =>
          compareDeployments(stack, url),
        )),
      ];
      console.log(formatTable(header, rows).join("\n"));
    });
  },
});
