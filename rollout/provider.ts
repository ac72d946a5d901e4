/** The resource types of a rollout. They run the stages of machine.ts when Pulumi creates or updates them. */
import { randomUUID } from "node:crypto";
import type { Unwrap } from "@pulumi/pulumi";
import { connectDocker } from "../lib/engine/connect";
import { PREVIOUS } from "../lib/engine/labels";
import { stopAndRemoveContainer } from "../lib/engine/remove";
import { diffParts, listReplaced } from "../plugins/diff";
import { isUnknown, toWarnOptions, type Context, type ResourceType } from "../plugins/resourceType";
import { checkImage, listSpares, type TrialContainers } from "./containers";
import type { RollingStepInputs, SpareNodesInputs } from "./inputs";
import { namesOf, type StageState, type RolloutTools } from "./stage";
import { hasWaitingStage, resumeAfterPublish, Session } from "./session";
import type { NodeStarter } from "./starter";

type Group = Unwrap<RollingStepInputs>;

/** The resource for one group of nodes. It prepares their replacement, which Pulumi then carries out. */
export const defineRollingStep = (starter: NodeStarter): ResourceType<Group, { done: string }> => ({
  diff(last, news) {
    const leaving = listLeaving(last, news);
    const paths = isUnknown(news.versions)
      ? ["versions"]
      : leaving.map((name) => `versions.${name}`);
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
    if (leaving.length > 0 || news.surplus) {
      const trial = { ...chooseTrial(news, leaving), starter };
      if (leaving.length > 0) await checkImage(trial);
      const session = await Session.open(news, context, trial);
      if (news.surplus) await removeSurplus(news.surplus, session.connect(context.signal), context);
      if (leaving.length > 0) {
        const previous = last ?? news;
        const common = { ...(await session.prepare()), leaving, previousHealth: previous.__health };
        const next: StageState = { ...common, stage: "next group" };
        // Without a balancer or running nodes, there are no visitors who could notice a broken version.
        const triesFirst = session.hasBalancer && trial.nodes.length > 0;
        await session.run(triesFirst ? planFirstStage(next, trial, news, previous) : next);
      }
    }
    return { done: last || leaving.length > 0 ? randomUUID() : "" };
  },
});

/** The last resource of a rollout. Once all nodes serve, it removes spare nodes and stops the original containers. */
export const spareNodes: ResourceType<Unwrap<SpareNodesInputs>> = {
  diff: (last, news) => ({
    ...diffParts(["__steps"], last, news),
    ...(news.left.length > 0 ? { left: "update" } : {}),
    ...(news.former ? { former: "update" } : {}),
  }),

  async apply(news, context) {
    const { __health: previousHealth, former: originals } = news;
    const isInProgress = hasWaitingStage(news) || (await listSpares(news)).length > 0;
    if (!isInProgress && !originals) return;
    const session = await Session.open(news, context);
    const common = { ...(await session.prepare()), previousHealth };
    if (isInProgress)
      await session.run({ ...common, stage: "last stage", leaving: common.existingSpares });
    if (originals) await session.run({ ...common, stage: "migration", leaving: [], originals });
  },
};

/** Wraps the haproxy.cfg resource, so that its update counts as the phase `publish` of a migration. */
export const withPublishPhase = <Inputs extends { backends: Record<string, string> }>(
  haproxyConfig: ResourceType<Inputs>,
): ResourceType<Inputs> => ({
  ...haproxyConfig,

  async apply(news, context, last) {
    const ids = Object.values(news.backends);
    try {
      await haproxyConfig.apply!(news, context, last);
    } catch (error) {
      return resumeAfterPublish(
        ids,
        context.signal.aborted ? "interruption" : "failure",
        error as Error,
      );
    }
    await resumeAfterPublish(ids, "success");
  },
});

/**
 * Names of the nodes that Docker replaces after this step. In a preview, some versions can be unknown. An older state
 * can lack the step for nodes that are serving.
 */
function listLeaving(last: Group | undefined, news: Group): string[] {
  const { versions, __before, __unrecorded = [] } = news;
  const olds = { ...__before, ...last?.versions };
  const replaced = isUnknown(versions) ? Object.keys(olds) : listReplaced(olds, versions);
  return [...new Set([...replaced, ...__unrecorded])];
}

/** The containers that try the new version. Only the first group has any. */
function chooseTrial(
  { __spares, versions }: Group,
  leaving: string[],
): Omit<TrialContainers, "starter"> {
  const { inPlace, nodes = [] } = __spares ?? {};
  return inPlace
    ? { nodes: nodes.filter(({ name }) => leaving.includes(name)), versions }
    : { nodes };
}

/** Turns the stage of a group into a first stage, which tries the new version before it replaces a node. */
function planFirstStage(
  rollout: StageState,
  trial: TrialContainers,
  news: Group,
  previous: Group,
): StageState {
  const listNodes = ({ __appPort: port }: Group) =>
    trial.nodes.map(({ address, hasAgent, name }) => ({ name, address, port, hasAgent }));
  const arriving = listNodes(news);
  const { inPlace, isAdopted } = news.__spares!;
  if (!inPlace) return { ...rollout, stage: "start-first", arriving };
  const { declared, serving } = rollout.before;
  // An interrupted update can have left the old nodes out of the balancer. A recovery puts them back too.
  const missing = listNodes(previous).filter(({ name }) => !namesOf(declared).includes(name));
  const before = { declared: [...declared, ...missing], serving };
  return { ...rollout, stage: "stop-first", arriving, before, isAdopted };
}

/** Drains and removes nodes that are no longer declared. Restores nodes that an interrupted update has left parked. */
async function removeSurplus(
  surplus: Record<string, string>,
  { containers, logInfo, traffic }: RolloutTools,
  context: Context,
) {
  const surplusNames = Object.keys(surplus);
  const parked = surplusNames.filter((name) => name.endsWith(PREVIOUS));
  await containers.unpark(parked.map((name) => name.slice(0, -PREVIOUS.length)));
  const names = surplusNames.filter((name) => !parked.includes(name));
  if (names.length === 0) return;
  await traffic.drain(names);
  const remove = (name: string) =>
    stopAndRemoveContainer(connectDocker().getContainer(surplus[name]), toWarnOptions(context));
  await Promise.all(names.map(remove));
  logInfo(`removed ${names.join(", ")}`);
}
