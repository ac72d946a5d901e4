/** The resource types of a rollout. They run the stages of machine.ts when Pulumi creates or updates them. */
import { randomUUID } from "node:crypto";
import type { Unwrap } from "@pulumi/pulumi";
import { findNameBeforeParking } from "../../lib/engine/containerName";
import { listReplaced } from "../../lib/provider/diff";
import {
  isUnknown,
  type Changes,
  type Context,
  type ResourceType,
} from "../../lib/provider/resourceType";
import {
  WITH_ERRORS,
  type GroupProperties,
  type SpareNodesInputs,
  type SurgeInputs,
} from "../inputs";
import { checkImage, listSpares } from "./containers";
import { listServing } from "./phases";
import { progressOf } from "./progress";
import { Session } from "./session";
import { namesOf, type RolloutTools } from "./stage";
import type { NodeStarter } from "./starter";
import type { WaitingStages } from "./waitingStages";

/**
 * The resource for one group of nodes. It prepares their replacement, which Pulumi then carries out.
 *
 * Every node that has a container waits for its step. So if the group gets a new version, the step drains all its
 * existing nodes, and never has to predict which of them Pulumi will replace.
 */
export const defineRollingStep = (
  stages: WaitingStages,
  starter: NodeStarter,
): ResourceType<GroupProperties, { done: string }> => ({
  diff(last, news) {
    const changes: Changes = {};
    for (const name of listChangedVersions(last, news)) {
      changes[isUnknown(news.versions) ? "versions" : `versions.${name}`] = "update";
    }
    return changes;
  },

  triggers: ["former", "restart", "surplus", "unrecorded"],
  bookkeeping: { inputs: ["versions"], action: "drain a group of nodes for the new version" },

  async apply(news, context, last) {
    if (news.former) {
      const migration = await Session.open(stages, news, context);
      await migration.stopOriginals(news.former, news.__nodes!);
    }
    const isNew = hasNewVersion(last, news, stages);
    if (!isNew && !news.surplus) return { done: last ? randomUUID() : "" };

    const surge = news.__spares && { ...news.__spares, starter };
    if (isNew && surge) {
      announceSurge(surge, context);
      await checkImage(surge);
    }
    const session = await Session.open(stages, news, context, surge);
    const tools = session.connect(context.signal);
    const surplus = await restoreParked(Object.keys(news.surplus ?? {}), tools);
    if (surplus.length > 0) await progressOf(news.balancer)?.removeSurplus(surplus);
    const wholeGroup = [...news.__existing, ...surplus];
    if (isNew) {
      await session.drainGroup(wholeGroup, last);
    } else if (await areOnlyServing(surplus, tools)) {
      await session.drainGroup(surge?.inPlace ? wholeGroup : surplus, last);
    } else {
      await tools.traffic.drain(surplus);
    }
    await tools.containers.removeDrained(surplus);
    if (surplus.length > 0) tools.logInfo(`removed ${surplus.join(", ")}`, true);
    const mark = stages.find(news)?.hasErrors ? WITH_ERRORS : "";
    return { done: last || isNew ? randomUUID() + mark : "" };
  },
});

/** The last resource of a rollout. Once all nodes serve, it removes spare nodes and stops the original containers. */
export const defineSpareNodes = (
  stages: WaitingStages,
): ResourceType<Unwrap<SpareNodesInputs>> => ({
  diff: (last, news): Changes =>
    hasStepRun(last.__steps, news.__steps) ? { __steps: "update" } : {},

  triggers: ["left", "former"],
  bookkeeping: { inputs: [], action: "wait until all nodes serve, and remove any spare nodes" },

  async apply(news, context) {
    const isInProgress = stages.find(news) !== undefined || (await listSpares(news)).length > 0;
    if (!isInProgress && !news.former) return;
    const session = await Session.open(stages, news, context);
    if (isInProgress) await session.finish();
    if (news.former) await session.migrate(news.former);
  },
});

function announceSurge({ inPlace, nodes, warning }: SurgeInputs, { log }: Context): void {
  if (warning) log("warning", warning);
  if (inPlace || nodes.length === 0) return;
  const names = namesOf(nodes).join(", ");
  log("info", `starts ${names} with the new version, to serve while the nodes are replaced`, true);
}

/**
 * Whether a step has run since the last update. Scaling adds and removes steps, which does not count: a new step has
 * work only if it follows one that has, or if its nodes are missing from the state.
 */
function hasStepRun(last: string[] = [], results: string[]): boolean {
  if (isUnknown(results)) return true;
  return results.some((result, i) => {
    if (i < last.length) return result !== last[i];
    return Boolean(result) && !isUnknown(result);
  });
}

/** Names of the nodes whose version has changed. In a preview, the versions can be unknown. */
function listChangedVersions(last: GroupProperties, { versions }: GroupProperties): string[] {
  return isUnknown(versions) ? Object.keys(last.versions) : listReplaced(last.versions, versions);
}

/**
 * Whether the step prepares its whole group for a new version. Step N always has node N, so scaling and regrouping
 * cannot hide a new version from it. If Pulumi replaces a node although this is false, guard.ts drains the node.
 */
function hasNewVersion(
  last: GroupProperties | undefined,
  news: GroupProperties,
  stages: WaitingStages,
): boolean {
  if (news.restart || news.unrecorded) return true;
  if (last) return listChangedVersions(last, news).length > 0;
  // A new step has no version to compare with, so it follows the step before it.
  return stages.find(news) !== undefined && news.__existing.length > 0;
}

/**
 * Restores the nodes that an interrupted update has left parked.
 *
 * @param undeclared names of parked containers and of surplus nodes
 * @returns the surplus nodes
 */
async function restoreParked(undeclared: string[], { containers, traffic }: RolloutTools) {
  const parked: string[] = [];
  const surplus: string[] = [];
  for (const name of undeclared) {
    const node = findNameBeforeParking(name);
    if (node) parked.push(node);
    else surplus.push(name);
  }
  await traffic.drain(parked);
  await containers.unpark(parked);
  return surplus;
}

/** Whether the site would be down without these nodes, so that other containers have to be tried first. */
async function areOnlyServing(nodes: string[], tools: RolloutTools): Promise<boolean> {
  const serving = namesOf(await listServing(tools));
  return serving.length > 0 && serving.every((name) => nodes.includes(name));
}
