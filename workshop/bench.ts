import { join } from "node:path";
import { findFreeRun } from "../lib/checks/freePorts";
import { poll } from "../lib/engine/poll";
import { runAside } from "../lib/engine/spawnAsync";
import { imageNames } from "../lib/plan/topology";
import { command } from "../tools/cli/command";
import { formatTable } from "../tools/cli/table";
import { destroy } from "../tools/stack/update";
import { quantile, sendDuring } from "../tools/live/load";
import { timePreviews } from "./bench/previews";
import { deploy, withSite } from "./temporarySite";

const STACK = "bench";
const ROUNDS = 3;
const NODES = 10;
/** Requests per second while a new version replaces the nodes. */
const VISITS = 20;
/** What is measured, and how many times as long as Compose this site may take. */
const PARTS = {
  all: [`0 → ${NODES} nodes, until all answer`, 0.9],
  nothing: [`${NODES} nodes, without a change`, 5],
  one: [`${NODES} → ${NODES + 1} nodes, without the time of a run that changes nothing`, 0.9],
} as const;
const ANSWERS_WITHIN_MS = 180_000;

/** Durations of this site and of another program, measured one after the other, s. */
type Pair = [site: number, other: number];

type Durations = Record<string, number>;

/** How long some work takes, s. */
async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}

/** A row with the medians. @param aim the site may take this many times as long as the other program */
export function compare(what: string, other: string, aim: number, pairs: Pair[]): string[] {
  const median = (of: (pair: Pair) => number) => quantile(pairs.map(of), 0.5);
  const ratio = median(([own, theirs]) => own / theirs);
  const [site, others] = [0, 1].map((i) => `${median((pair) => pair[i]).toFixed(1)} s`);
  const verdict = `at most ${aim}${ratio > aim ? ", missed" : ""}`;
  return [what, site, `${other}: ${others}`, ratio.toFixed(2), verdict];
}

/**
 * Durations of a deployment until all nodes have answered, of one that changes nothing, and of another node until it has
 * answered, without the time of the one that changes nothing, s.
 */
async function measure(
  url: string,
  deploy: (nodes: number) => Promise<unknown>,
): Promise<Durations> {
  const answer = (nodes: number) => {
    const tags = new Set<string>();
    const look = () =>
      fetch(url)
        .then(async (it) => tags.add(((await it.json()) as { tag: string }).tag))
        .catch(() => undefined);
    return poll(look, () => tags.size === nodes, { everyMs: 10, withinMs: ANSWERS_WITHIN_MS });
  };
  const change = async (nodes: number) =>
    (await Promise.all([timed(() => answer(nodes)), deploy(nodes)]))[0];
  const all = await change(NODES);
  const nothing = await timed(() => deploy(NODES));
  return { all, nothing, one: (await change(NODES + 1)) - nothing };
}

/** Duration of an update of two nodes, and the part of the visitors' requests that it loses. */
async function replaceNodes(url: string, update: () => Promise<unknown>) {
  let seconds = 0;
  const sent = await sendDuring(
    url,
    () => VISITS,
    async () => (seconds = await timed(update)),
  );
  return { seconds, lost: `${sent.filter(({ lost }) => lost).length} of ${sent.length}` };
}

/** How long this site and Docker Compose, without s6 and Serf, take to deploy nodes with the same images. */
async function compareDeployments(url: string): Promise<string[][]> {
  const port = await findFreeRun("bench-compose", 1);
  const composeUrl = `http://127.0.0.1:${port}/`;
  const { webapp, ha } = imageNames({ namePrefix: `${STACK}-`, stack: STACK });
  const env = { ...process.env, WEBAPP_IMAGE: webapp, HA_IMAGE: ha, HTTP_PORT: String(port) };
  const compose = (command: string, version = "1") =>
    runAside(`docker compose --project-name bench ${command}`.split(" "), {
      cwd: join(__dirname, "bench"),
      env: { ...env, VERSION: version },
    });
  const up = (nodes: number) => `up --detach --build --scale webapp=${nodes}`;
  const rounds: Record<"own" | "other", Durations>[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    await destroy(STACK, () => undefined);
    const own = await measure(url, (nodeCount) => deploy(STACK, { nodeCount }));
    const other = await measure(composeUrl, (nodes) => compose(up(nodes))).finally(() =>
      compose("down --timeout 1"),
    );
    rounds.push({ own, other });
  }
  await deploy(STACK, { nodeCount: 2 });
  const own = await replaceNodes(url, () => deploy(STACK, { appEnv: '{"VERSION":"2"}' }));
  await compose(up(2));
  const other = await replaceNodes(composeUrl, () => compose(up(2), "2")).finally(() =>
    compose("down --timeout 1"),
  );
  const versions = [
    compare("a new version of 2 nodes", "Compose", 5, [[own.seconds, other.seconds]]),
    [`requests that it loses, at ${VISITS} per second`, own.lost, `Compose: ${other.lost}`, "", ""],
  ];
  const deployments = Object.entries(PARTS).map(([part, [what, aim]]) => {
    const pairs = rounds.map(({ own, other }): Pair => [own[part], other[part]]);
    return compare(what, "Compose", aim, pairs);
  });
  return [...deployments, ...versions];
}

/** How long a preview of two nodes takes if nothing changes. */
async function comparePreviews(): Promise<string[][]> {
  const rounds = await timePreviews(STACK);
  const commands = { plain: "pulumi", launcher: "npx pulumi" } as const;
  return (["plain", "launcher"] as const).map((way) => {
    const pairs = rounds.map((round): Pair => [round[way], round.empty]);
    return compare(`${commands[way]} preview, without a change`, "empty program", 1.3, pairs);
  });
}

export default command({
  about: "Compares durations with those of Docker Compose and of an empty Pulumi program.",
  details:
    "All are measured in one run, because durations depend on the machine. Takes about 10 minutes, and prints a table.",
  supports: "independent",
  touches: ["temporary", "machine"],
  options: {},
  async run() {
    // There are not enough free ports for all nodes.
    await withSite(STACK, { nodePorts: 0 }, async ({ url }) => {
      const header = ["", "this site", "compared with", "ratio", "aim"];
      const rows = [...(await comparePreviews()), ...(await compareDeployments(url))];
      console.log(formatTable(header, rows).join("\n"));
    });
  },
});
