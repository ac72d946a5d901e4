import { setTimeout as delay } from "node:timers/promises";
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { ignoreAbort } from "../lib/engine/errors";
import { DEFAULTS } from "../lib/settings/labConfig";
import { connectDocker } from "../lib/engine/connect";
import { runInContainer } from "../lib/engine/exec";
import { callConfigurator } from "../lib/haproxy/client";
import type { ProxySettings } from "../lib/haproxy/proxySettings";
import { decideNodeCount, type LoadSample } from "./autoscale/decide";
import { parseScalingRule } from "./autoscale/options";
import { isScalingStep } from "./autoscale/steps";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import type { SiteInventory } from "./site/inventory";
import { findLab, SiteNotRunning, requireBalancer } from "./site/lab";
import { toPlainText } from "./stack/events";
import { applyLimited, previewLimited } from "./stack/limitedUpdate";
import type { Stack } from "./stack/stack";
import { readStackConfig, writeStackConfig } from "./stack/stackConfig";

const SAMPLE_EVERY_MS = 1000;
/** Enough for at least two days, which is twice the longest window. */
const MAX_SAMPLES = 172_800;
/** Pause after a failed or refused update. */
const RETRY_AFTER_MS = 30_000;
/** The site counts as removed if it has no containers and its load has been unreadable for this long. */
const GONE_AFTER_MS = 10_000;
/** The deployed settings are read this often, and before each update. Reading them takes longer than a sample. */
const READ_SETTINGS_EVERY_MS = 30_000;

/** The deployed settings on which a decision depends. */
type DeployedSettings = Pick<ProxySettings, "nodeCapacity" | "subnet">;

/** The autoscaler deploys no image and starts no compose service. */
const NO_SERVICES = { outdated: [], selected: [] };

/**
 * @returns whether an update would change anything
 * @throws Error if the update would change more than the number of nodes
 */
async function checkChanges(stack: Stack, site?: string): Promise<boolean> {
  const present = (await findLab(stack)).containers.map(({ name }) => name);
  return previewLimited(stack, NO_SERVICES, (step) => isScalingStep(step, { present, site }));
}

/** The number of deployed nodes. The config key cannot tell, because its value may not be deployed. */
function countNodes({ containers }: SiteInventory): number {
  const declared = containers.filter(({ origin }) => origin === "pulumi");
  // The highest number also counts the nodes whose containers are being replaced or were removed.
  return Math.max(0, ...declared.map(({ name }) => Number(/^s(\d+)$/.exec(name)?.[1] ?? 0)));
}

/**
 * Active and queued requests, summed over all balancers. On a Swarm, only gossip reaches the balancers on other
 * engines.
 *
 * @returns undefined if a balancer does not respond
 */
async function readLoad(lab: SiteInventory): Promise<number | undefined> {
  const options = ["-format=json", "-no-ack", "-timeout=1s", "-tag=role=balancer"];
  const balancer = connectDocker().getContainer(requireBalancer(lab).id);
  const { stdout } = await runInContainer(balancer, ["serf", "query", ...options, "load"]);
  const loads = Object.values(
    (JSON.parse(stdout) as { Responses: Record<string, string> }).Responses,
  );
  const running = lab.containers.filter(
    ({ role, state }) => role === "balancer" && state === "running",
  );
  if (loads.length < running.length) return undefined;
  return loads.reduce((sum, load) => sum + Number(load), 0);
}

/** Shows what the check of the services finds. Other warnings concern the settings, and would repeat with each step. */
function showServiceWarnings({ diagnosticEvent: event }: EngineEvent): void {
  if (event?.severity !== "warning" || !event.urn?.includes("lab:index:ComposeOutcome::")) return;
  console.log(`warning: ${toPlainText(event.message)}`);
}

/** Scales the site to the number of nodes that `choose` returns, until the signal aborts. */
export async function runAutoscaler(
  stack: Stack,
  key: string,
  choose: (samples: LoadSample[], settings: DeployedSettings) => number,
  isDryRun: boolean,
  signal: AbortSignal,
): Promise<void> {
  const { site, proxy } = await stack.readState();
  let settings: DeployedSettings = proxy ?? DEFAULTS;
  let settingsReadAt = Date.now();
  const readSettings = async () => {
    settingsReadAt = Date.now();
    stack.discardState();
    // The state has no settings while an update replaces the balancer.
    settings = (await stack.readState()).proxy ?? settings;
  };
  /** Whether the last update failed, possibly after changing some of the nodes. */
  let isIncomplete = false;
  const scale = async (nodes: number, count: number) => {
    const { nodeCapacity } = settings;
    const before = writeStackConfig(stack.name, key, String(count));
    try {
      const hasChanges = await checkChanges(stack, site);
      if (!hasChanges && !isIncomplete) {
        throw new Error(`the program does not use ${key}, or a node's container was removed`);
      }
      await readSettings();
      if (settings.nodeCapacity !== nodeCapacity || countNodes(await findLab(stack)) !== nodes) {
        throw new Error("skipped, because another update has changed the site");
      }
    } catch (error) {
      // A value that the user has set meanwhile stays.
      if (Number(readStackConfig(stack.name, key)) === count)
        writeStackConfig(stack.name, key, before);
      throw error;
    }
    isIncomplete = true;
    // Ctrl-C stops the autoscaler only after the update, so that the state is complete.
    await applyLimited(stack, NO_SERVICES, showServiceWarnings, new AbortController().signal);
    isIncomplete = false;
  };
  const takeSample = async (at: number): Promise<LoadSample | undefined> => {
    if (at >= settingsReadAt + READ_SETTINGS_EVERY_MS) await readSettings();
    const lab = await findLab(stack);
    const load = await readLoad(lab);
    return load === undefined ? undefined : { at, load, nodes: countNodes(lab) };
  };
  const log = async (line: string) => {
    console.log(`${new Date().toTimeString().slice(0, 8)}  ${line}`);
    // Also shows the line on the dashboard.
    await findLab(stack)
      .then((lab) =>
        callConfigurator(requireBalancer(lab).id, { do: "note", text: `autoscale: ${line}` }),
      )
      .catch(({ message }: Error) => console.error(`not shown on the dashboard: ${message}`));
  };
  await checkChanges(stack, site);
  console.log(`The autoscaler starts with ${countNodes(await findLab(stack))} nodes.`);
  const samples: LoadSample[] = [];
  let lastSampleAt = Date.now();
  let retryAt = 0;
  let lastLogged = "";
  let lastError = "";
  while (!signal.aborted) {
    await delay(SAMPLE_EVERY_MS, undefined, { signal }).catch(ignoreAbort);
    const at = Date.now();
    const sample = await takeSample(at).catch((error: Error) => {
      // Other errors are only shown: while the engine restarts, it is unknown whether the site still exists.
      if (error instanceof SiteNotRunning && at > lastSampleAt + GONE_AFTER_MS) throw error;
      if (error.message !== lastError) console.error(`cannot read the load: ${error.message}`);
      lastError = error.message;
    });
    if (sample === undefined) continue;
    const { load, nodes } = sample;
    lastSampleAt = at;
    samples.push(sample);
    if (samples.length > MAX_SAMPLES) samples.shift();
    const next = choose(samples, settings);
    if ((next === nodes && !isIncomplete) || at < retryAt) continue;
    const change = `load ${load}: ${nodes} → ${next} nodes`;
    if (isDryRun) {
      if (change !== lastLogged) await log(change);
      lastLogged = change;
      continue;
    }
    try {
      await scale(nodes, next);
      await log(`${change}; done in ${((Date.now() - at) / 1000).toFixed(1)} s`);
    } catch (error) {
      retryAt = Date.now() + RETRY_AFTER_MS;
      await log(`${change}; ${(error as Error).message.replace(/\s*\n\s*/g, " ")}`);
    }
  }
}

export default command({
  about: "Scales the number of nodes with the load, until Ctrl-C.",
  details:
    "Reads the load every two seconds, and leaves the nodes running when it exits. Needs the config key nodeCapacity.",
  supports: EVERY_KIND,
  touches: ["nodes", "settings", "state"],
  options: {
    min: { value: "NODES", about: "minimum number of nodes" },
    max: { value: "NODES", about: "maximum number of nodes" },
    target: {
      value: "SHARE",
      about: "target utilization of the capacity, above 0 and at most 1; default 0.7",
    },
    window: {
      value: "SECONDS",
      about: "scales down only after fewer nodes were enough for this long; default 60",
    },
    key: {
      value: "KEY",
      about:
        "config key with the number of nodes, if your Pulumi program has one; default nodeCount",
    },
    "dry-run": { about: "shows the decisions and changes nothing" },
    stack: STACK,
  },
  async run(values, _operands, { chooser, catchInterruptions }) {
    const stack = await chooser.choose();
    await findLab(stack);
    const { proxy = DEFAULTS } = await stack.readState();
    // Invalid options are refused before the first preview.
    parseScalingRule(values, proxy);
    const signal = catchInterruptions();
    const choose = (samples: LoadSample[], settings: DeployedSettings) =>
      decideNodeCount(samples, parseScalingRule(values, settings));
    await runAutoscaler(stack, values.key ?? "nodeCount", choose, values["dry-run"], signal);
  },
});
