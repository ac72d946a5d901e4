import { setTimeout as delay } from "node:timers/promises";
import { DEFAULTS } from "../lib/settings/labConfig";
import { connectDocker } from "../lib/engine/connect";
import { runInContainer } from "../lib/engine/exec";
import { askConfigurator } from "../lib/haproxy/client";
import { decide, type Moment } from "./autoscale/decide";
import { readRule } from "./autoscale/options";
import { isScalingStep } from "./autoscale/steps";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import type { Lab } from "./site/inventory";
import { findLab, NoLab, requireBalancer } from "./site/lab";
import { INTERRUPTIONS } from "../lib/engine/spawnAsync";
import { applyLimited, previewLimited } from "./stack/limitedUpdate";
import { chooseStack } from "./stack/stack";
import { readConfig, writeConfig } from "./stack/stackConfig";
import { readAddresses, readState } from "./stack/state";

const READ_EVERY_MS = 1000;
/** The readings of two days. */
const MOST_MOMENTS = 172_800;
/** Pause after a failed or refused update. */
const RETRY_AFTER_MS = 30_000;
/** The lab counts as gone if its load cannot be read for so long and it has no containers. */
const SILENT_MS = 10_000;

/** The autoscaler deploys no image, and starts no service of a compose file. */
const NO_SERVICES = { outdated: [], selected: [] };

/** @returns whether an update would change something @throws Error if that is more than the number of nodes */
async function checkChanges(stack: string, site?: string): Promise<boolean> {
  const present = (await findLab(stack)).containers.map(({ name }) => name);
  return previewLimited(stack, NO_SERVICES, (step) => isScalingStep(step, { present, site }));
}

/**
 * Active and waiting requests of all balancers together. On a Swarm, only gossip reaches those of the other engines.
 *
 * @returns undefined if a balancer does not answer
 */
async function readLoad(lab: Lab): Promise<number | undefined> {
  const options = ["-format=json", "-no-ack", "-timeout=1s", "-tag=role=balancer"];
  const balancer = connectDocker().getContainer(requireBalancer(lab).id);
  const { stdout } = await runInContainer(balancer, ["serf", "query", ...options, "load"]);
  const loads = Object.values(
    (JSON.parse(stdout) as { Responses: Record<string, string> }).Responses,
  );
  const running = lab.containers.filter(
    ({ role, state }) => role === "balancer" && state === "running",
  );
  return loads.length < running.length
    ? undefined
    : loads.reduce((sum, load) => sum + Number(load), 0);
}

/** Changes the number of nodes as a rule says, until the signal aborts. */
export async function follow(
  stack: string,
  key: string,
  choose: (moments: Moment[]) => number,
  isDryRun: boolean,
  signal: AbortSignal,
): Promise<void> {
  const { site } = await readState(stack);
  let nodes = Number(readConfig(stack, key) ?? (await readAddresses(stack)).nodeNames.length);
  /** Whether the last update has failed. It can have changed some of the nodes. */
  let isIncomplete = false;
  const scale = async (count: number) => {
    const before = writeConfig(stack, key, String(count));
    try {
      const hasChanges = await checkChanges(stack, site);
      if (!hasChanges && !isIncomplete) throw new Error(`the program does not use ${key}`);
    } catch (error) {
      writeConfig(stack, key, before);
      throw error;
    }
    nodes = count;
    isIncomplete = true;
    // Ctrl-C ends the autoscaler after the update, so that the state is complete.
    await applyLimited(stack, NO_SERVICES, () => undefined, new AbortController().signal);
    isIncomplete = false;
  };
  const say = async (line: string) => {
    console.log(`${new Date().toTimeString().slice(0, 8)}  ${line}`);
    // The live page shows it too.
    await findLab(stack)
      .then((found) =>
        askConfigurator(requireBalancer(found).id, { do: "note", text: `autoscale: ${line}` }),
      )
      .catch(() => undefined);
  };
  await checkChanges(stack, site);
  console.log(`The autoscaler begins with ${nodes} nodes.`);
  const moments: Moment[] = [];
  let knownAt = Date.now();
  let waitUntil = 0;
  let said = "";
  while (!signal.aborted) {
    await delay(READ_EVERY_MS, undefined, { signal }).catch(() => undefined);
    const at = Date.now();
    const load = await findLab(stack)
      .then(readLoad)
      .catch((error) => {
        // While the engine restarts, nobody knows whether the lab still exists.
        if (error instanceof NoLab && at > knownAt + SILENT_MS) throw error;
      });
    if (load === undefined) continue;
    knownAt = at;
    moments.push({ at, load, nodes });
    if (moments.length > MOST_MOMENTS) moments.shift();
    const next = choose(moments);
    if ((next === nodes && !isIncomplete) || at < waitUntil) continue;
    const change = `load ${load}: ${nodes} → ${next} nodes`;
    if (isDryRun) {
      if (change !== said) await say(change);
      said = change;
      continue;
    }
    try {
      await scale(next);
      await say(`${change}; done in ${((Date.now() - at) / 1000).toFixed(1)} s`);
    } catch (error) {
      waitUntil = Date.now() + RETRY_AFTER_MS;
      await say(`${change}; ${(error as Error).message.replace(/\s*\n\s*/g, " ")}`);
    }
  }
}

export default command({
  about: "Changes the number of nodes with the load, until Ctrl-C.",
  details: "The nodes stay. Reads the load every two seconds. Needs the config key nodeCapacity.",
  supports: EVERY_KIND,
  touches: ["nodes", "settings", "state"],
  options: {
    min: { value: "NODES", about: "fewest nodes" },
    max: { value: "NODES", about: "most nodes" },
    target: {
      value: "SHARE",
      about: "share of the capacity that should be used, above 0 and at most 1; default 0.7",
    },
    window: {
      value: "SECONDS",
      about: "removes nodes only if fewer were enough for so long; default 60",
    },
    key: {
      value: "KEY",
      about:
        "config key with the number of nodes, if a program of your own has one; default nodeCount",
    },
    "dry-run": { about: "shows the decisions and changes nothing" },
    stack: STACK,
  },
  async run(values) {
    const stack = chooseStack(values.stack);
    await findLab(stack);
    const { proxy = DEFAULTS } = await readState(stack);
    const rule = readRule(values, proxy);
    const end = new AbortController();
    for (const name of INTERRUPTIONS) process.on(name, () => end.abort());
    const choose = (moments: Moment[]) => decide(moments, rule);
    await follow(stack, values.key ?? "nodeCount", choose, values["dry-run"], end.signal);
  },
});
