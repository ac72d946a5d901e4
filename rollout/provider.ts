/** The resource types of a rollout. Each call from Pulumi runs one stage of machine.ts. */
import { randomUUID } from "node:crypto";
import type { Unwrap } from "@pulumi/pulumi";
import { connectDocker } from "../lib/engine/connect";
import { PREVIOUS } from "../lib/engine/labels";
import { endContainer } from "../lib/engine/remove";
import { startBalancer } from "../plugins/lab/balancer";
import { diffParts, listReplaced } from "../plugins/lab/diff";
import { haproxyConfig } from "../plugins/lab/haproxyConfig";
import { startStopped } from "../plugins/lab/revive";
import { isUnknown, type Context, type ResourceType } from "../plugins/resourceType";
import { connectContainers, listSpares, type Trial } from "./containers";
import type { RollingStepInputs, SpareNodesInputs, Step } from "./inputs";
import { connectOriginals } from "./originals";
import { namesOf, type Rollout, type Tools } from "./rollout";
import { runStage, type Connect, type Resume } from "./run";
import { connectTraffic, NO_TRAFFIC } from "./traffic";

type Group = Unwrap<RollingStepInputs>;

/** One group of nodes. It prepares their replacement, which Pulumi then does. */
export const rollingStep: ResourceType<Group, { done: string }> = {
  diff(last, news) {
    const leaving = listLeaving(last, news);
    const paths = isUnknown(news.versions) ? ["versions"] : leaving.map((it) => `versions.${it}`);
    return {
      ...Object.fromEntries((leaving.length > 0 ? paths : []).map((path) => [path, "update"])),
      ...(news.surplus ? { surplus: "add" } : {}),
    };
  },

  begin(news, { log }, last) {
    const { inPlace, nodes = [], warning } = news.__spares ?? {};
    if (listLeaving(last, news).length === 0) return;
    if (warning) log("warning", warning);
    if (inPlace || nodes.length === 0) return;
    const names = namesOf(nodes).join(", ");
    log("info", `starts ${names} with the new version, to serve while the nodes are replaced`);
  },

  async apply(news, context, last) {
    const leaving = listLeaving(last, news);
    if (leaving.length === 0 && !news.surplus) return { done: last ? randomUUID() : "" };
    const { inPlace, isAdopted, nodes = [] } = news.__spares ?? {};
    const trial: Trial = inPlace
      ? { nodes: nodes.filter(({ name }) => leaving.includes(name)), versions: news.versions }
      : { nodes };
    const { connect, hasBalancer } = await open(news, context, trial);
    if (news.surplus) await removeSurplus(news.surplus, connect(context.signal));
    if (leaving.length === 0) return { done: last ? randomUUID() : "" };

    const { __appPort: previousPort, __health: previousHealth } = last ?? news;
    const rollout = { ...(await prepare(news, connect, context)), leaving, previousHealth };
    const toNodes = (port: number) =>
      trial.nodes.map(({ address, hasAgent, name }) => ({ name, address, port, hasAgent }));
    if (hasBalancer && trial.nodes.length > 0) {
      const stage = inPlace ? "stop-first" : "start-first";
      const { declared } = rollout.before;
      // An interrupted update can have left them out of the balancer.
      const isMissing = ({ name }: { name: string }) => !namesOf(declared).includes(name);
      if (inPlace)
        rollout.before.declared = [...declared, ...toNodes(previousPort).filter(isMissing)];
      await run(
        { ...rollout, stage, arriving: toNodes(news.__appPort), isAdopted },
        news,
        connect,
        context,
      );
    } else await run({ ...rollout, stage: "next group" }, news, connect, context);
    return { done: randomUUID() };
  },
};

/** The end of a rollout. When all nodes serve, the spare nodes and the original containers leave. */
export const spareNodes: ResourceType<Unwrap<SpareNodesInputs>> = {
  diff: (last, news) => ({
    ...diffParts(["__steps"], last, news),
    ...(news.left.length > 0 ? { left: "update" } : {}),
    ...(news.former ? { former: "update" } : {}),
  }),

  async apply(news, context) {
    const isUnderWay = waiting.has(keyOf(news)) || (await listSpares(news)).length > 0;
    if (!isUnderWay && !news.former) return;
    const { connect } = await open(news, context);
    const rollout = { ...(await prepare(news, connect, context)), previousHealth: news.__health };
    if (isUnderWay) {
      await run(
        { ...rollout, stage: "last stage", leaving: rollout.spares },
        news,
        connect,
        context,
      );
    }
    if (news.former) {
      const migration = { ...rollout, leaving: [], originals: news.former };
      await run({ ...migration, stage: "migration" }, news, connect, context);
    }
  },
};

/** haproxy.cfg in the balancer. Its update is the phase `publish` of a migration. */
export const publishedConfig: typeof haproxyConfig = {
  ...haproxyConfig,

  async apply(news, context, last) {
    let failure = await haproxyConfig.apply!(news, context, last).then(
      () => undefined,
      (error: Error) => error,
    );
    const outcome = !failure ? "success" : context.signal.aborted ? "interruption" : "failure";
    const ids = Object.values(news.backends);
    // The service that visitors open comes first. If it takes back the balancer's ports, the others have to follow.
    for (const [key, { id }] of [...waiting].reverse()) {
      if (ids.includes(id))
        await take(key)?.(outcome, failure).catch((error: Error) => (failure = error));
    }
    if (failure) throw failure;
  },
};

/**
 * Names of the nodes that Docker replaces after this step. Before the update, some versions can be unknown. An older state
 * can lack a step whose nodes serve.
 */
function listLeaving(last: Group | undefined, news: Group): string[] {
  const { versions, __before, __unrecorded = [] } = news;
  const olds = { ...__before, ...last?.versions };
  const replaced = isUnknown(versions) ? Object.keys(olds) : listReplaced(olds, versions);
  return [...new Set([...replaced, ...__unrecorded])];
}

/** Drains and removes the nodes that are not declared any more. Restores those that an interrupted update has left parked. */
async function removeSurplus(surplus: Record<string, string>, { containers, say, traffic }: Tools) {
  const all = Object.keys(surplus);
  const parked = all.filter((name) => name.endsWith(PREVIOUS));
  await containers.unpark(parked.map((name) => name.slice(0, -PREVIOUS.length)));
  const names = all.filter((name) => !parked.includes(name));
  if (names.length === 0) return;
  await traffic.drain(names);
  await Promise.all(names.map((name) => endContainer(connectDocker().getContainer(surplus[name]))));
  say(`removed ${names.join(", ")}`);
}

/** A stopped balancer is started first, because without its checks a broken version would replace all nodes. */
async function open(step: Step, context: Context, trial?: Trial) {
  const hasBalancer = await startBalancer(step.balancer, context, !step.__isMigration).catch(
    () => false,
  );
  const connect: Connect = (signal) => {
    const own = { ...context, signal };
    const traffic = connectTraffic(step, own);
    return {
      // In a migration, Pulumi creates the balancer later.
      traffic: hasBalancer
        ? traffic
        : { ...NO_TRAFFIC, ...(step.__isMigration && { view: traffic.view }) },
      containers: connectContainers(step, own, trial),
      originals: connectOriginals(step, own),
      say: (line) => context.log("info", line),
    };
  };
  return { connect, hasBalancer };
}

/** Finds the parts of a rollout that all stages have. A stage could never verify a node that has stopped before it began. */
async function prepare(step: Step, connect: Connect, context: Context) {
  const { __arrived: arriving, __containers: ids } = step;
  await startStopped(ids, context);
  const [before, spares] = await Promise.all([
    connect(context.signal).traffic.view(),
    listSpares(step),
  ]);
  return { arriving, ids, before: { ...before }, spares };
}

/** The stages that wait for Pulumi, at most one for each service. `id` is the container of one of its nodes. */
const waiting = new Map<string, { id: string; resume: Resume; cancel: () => void }>();

const keyOf = ({ balancer, __suffix: suffix = "" }: Step) => balancer + suffix;

function take(key: string): Resume | undefined {
  const stage = waiting.get(key);
  waiting.delete(key);
  stage?.cancel();
  return stage?.resume;
}

/** Runs a stage. That Pulumi has called for it shows that the stage before has succeeded. */
async function run(rollout: Rollout, step: Step, connect: Connect, context: Context) {
  const key = keyOf(step);
  await take(key)?.("success");
  const resume = await runStage(rollout, connect, context.signal);
  if (!resume) return;
  const cancel = context.onExit(() => resume("interruption"));
  waiting.set(key, { id: Object.values(rollout.ids)[0], resume, cancel });
}
