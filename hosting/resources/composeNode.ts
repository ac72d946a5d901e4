import { setTimeout as delay } from "node:timers/promises";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import {
  HOOKS_LABEL,
  PROJECT_LABEL,
  ROLE_LABEL,
  toLabelMap,
  type Label,
} from "../../lib/engine/labels";
import { DEFAULT_GRACE_SECONDS, formatHookFailure, runHook } from "../../lib/engine/lifecycle";
import { stopAndRemoveContainer, stopAndRemoveMatching } from "../../lib/engine/remove";
import { diffParts } from "../../lib/provider/diff";
import {
  isUnknown,
  toWarnOptions,
  type Changes,
  type Context,
  type DiffKind,
  type ResourceType,
} from "../../lib/provider/resourceType";
import type { HealthCheck } from "../../lib/settings/version";
import { probeNodes } from "../../rollout/resources/health/probe";
import type { Restarts } from "../compose/changes";
import { chooseProject, buildHookFilter } from "../compose/containers";
import { createLogLimiter } from "../compose/logLimit";
import { omit, type ComposeModel } from "../compose/model";
import { findHooks, listExtraHosts, type ComposeNodeModel } from "../compose/nodeModel";
import { runCompose } from "../compose/run";
import { findSuccessor, isGone } from "./existingContainers";
import { nameVolumes } from "./nodeVolumes";

interface FirstCheck {
  address: string;
  port: number;
  health: HealthCheck;
  image: string;
}

/** See hosting/components/nodeInputs.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeNodeInputs extends ComposeNodeModel {
  labels: Label[];
  __service: string;
  __project: string;
  __folder: string;
  /** The health check that has to pass before other nodes start, and the image that runs the check. */
  __first?: FirstCheck;
  /** How often Compose has replaced the dependencies that restart this node. */
  restarts?: Restarts;
}

interface Outputs {
  /** The container's state as found by a refresh, if the container is not running. */
  state?: string;
}

const PARTS = [
  "name",
  "service",
  "networks",
  "volumes",
  "secrets",
  "configs",
  "models",
  "restarts",
  "state",
] as const;

/** A node that Docker Compose starts. The resource's id is the container's id. */
export const composeNode: ResourceType<ComposeNodeInputs, Outputs> = {
  async diff(olds, news, id) {
    // Pulumi diffs with unknown inputs before it deletes a dependency, such as a database whose address the nodes use.
    // If this reported a change, Pulumi would delete all nodes first.
    if (isUnknown(news.service)) return {};
    const changes = Object.entries(diffParts(PARTS, olds, news));
    // After a stop-first stage, the successor has the node's name. The changed inputs are then the reason to show.
    const isMissing = changes.length > 0 ? await isGone(id, olds.name) : await isGone(id);
    if (isMissing) return { name: "update-replace" };
    const replacing = changes.map(([path, kind]) => [path, `${kind}-replace` as DiffKind]);
    return Object.fromEntries(replacing) as Changes;
  },

  async apply(inputs, context) {
    const id =
      (await findSuccessor(inputs.name, inputs.labels)) ?? (await startNode(inputs, context));
    if (inputs.__first) {
      const { address, health, image, port } = inputs.__first;
      const { log, name } = context;
      log("info", `the other nodes wait until ${name} serves, because they share its data`, true);
      const probe = { nodes: [{ name, address, port }], health };
      await probeNodes(probe, { ids: { [name]: id }, image }, context);
    }
    return { id };
  },

  async read(_inputs, { id }) {
    const { State } = await connectDocker().getContainer(id).inspect();
    return { state: State.Running ? undefined : State.Status };
  },

  delete: (_last, context) =>
    stopAndRemoveContainer(connectDocker().getContainer(context.id), toWarnOptions(context)),
};

/** How long a batch waits for more nodes. Pulumi starts all nodes of a group at nearly the same time. */
const BATCH_WINDOW_MS = 30;

/** Nodes that are started with a single run of Compose. */
interface Batch {
  nodes: ComposeNodeInputs[];
  signal: AbortSignal;
  finished: Promise<void>;
}

/** The batch that still accepts nodes, by Compose project. A program can have several sites. */
const openBatches = new Map<string, Batch>();

/** Returns the project's open batch, or opens one that starts after a short delay. */
function findOrOpenBatch(project: string, signal: AbortSignal): Batch {
  const open = openBatches.get(project);
  if (open) return open;
  const batch: Batch = {
    nodes: [],
    signal,
    finished: delay(BATCH_WINDOW_MS).then(() => {
      openBatches.delete(project);
      return startBatch(batch);
    }),
  };
  openBatches.set(project, batch);
  return batch;
}

/**
 * Starts a regular or spare node, in one batch with the other nodes that start at the same time.
 *
 * @returns the container's id
 */
export async function startNode(node: ComposeNodeInputs, context: Context): Promise<string> {
  const batch = findOrOpenBatch(node.__project, context.signal);
  batch.nodes.push(node);
  const error = await batch.finished.catch((error: Error) => error);
  const container = connectDocker().getContainer(node.name);
  const details = await container.inspect().catch(ignoreNotFound);
  // If this node is running, the batch failed because of another node.
  if (error && !details?.State.Running) throw error;
  try {
    for (const hook of node.service.post_start ?? [])
      await runHook(container, hook, context.signal);
  } catch (cause) {
    context.signal.throwIfAborted();
    throw new Error(formatHookFailure("post_start", node.name, (cause as Error).message), {
      cause,
    });
  }
  return details!.Id;
}

/** False for a relay, and for the nodes of a site without a compose file. */
function isFromComposeFile(node: ComposeNodeInputs): boolean {
  const labels = toLabelMap(node.labels);
  return PROJECT_LABEL in labels && labels[ROLE_LABEL] !== "relay";
}

const HOOK_RETAINED = / \(hook container \w+ retained for inspection\)/g;

/** Compose has to start new containers itself, because that is when it copies the secrets and configs into them. */
async function startBatch({ nodes, signal }: Batch): Promise<void> {
  const containers = await connectDocker().listContainers({ all: true });
  const projectOf = (node: ComposeNodeInputs) =>
    chooseProject(node.__project, node.name, containers);
  const runs = [...new Set(nodes.map(projectOf))].map(async (project) => {
    const members = nodes.filter((node) => projectOf(node) === project);
    const model = await buildBatchModel(project, members);
    // This variable chooses the platform of a compose file's images. Compose would not find ours, which have the engine's.
    const variables = members.some(isFromComposeFile) ? {} : { DOCKER_DEFAULT_PLATFORM: "" };
    const run = { project, folder: members[0].__folder, model, variables, signal };
    // Without --force-recreate, Compose would reuse containers that an interrupted run has left without all networks.
    try {
      await runCompose(run, "up", "--detach", "--no-build", "--force-recreate");
    } catch (error) {
      // Compose keeps the container of a failed `pre_start`, which would block removing the volumes and the image.
      for (const { __service } of members)
        await stopAndRemoveMatching(buildHookFilter(project, __service));
      throw new Error((error as Error).message.replace(HOOK_RETAINED, ""), { cause: error });
    }
  });
  // Wait for all runs before throwing, so that the caller finds every container that they have started.
  await Promise.allSettled(runs);
  await Promise.all(runs);
}

async function buildBatchModel(project: string, nodes: ComposeNodeInputs[]): Promise<ComposeModel> {
  const merged: Record<string, object> = {};
  for (const parts of await Promise.all(nodes.map(buildCompleteModel))) {
    for (const [key, part] of Object.entries(parts)) merged[key] = { ...merged[key], ...part };
  }
  return { name: project, ...merged } as ComposeModel;
}

async function buildCompleteModel(node: ComposeNodeInputs): Promise<Omit<ComposeModel, "name">> {
  const { labels, service, volumes, networks, secrets, configs, models } = node;
  const siteLabels = toLabelMap(labels);
  const [mounts, addLogLimit] = await Promise.all([nameVolumes(node), createLogLimiter()]);
  const hooks = findHooks(service);
  const definition = {
    stop_grace_period: `${DEFAULT_GRACE_SECONDS}s`,
    // Debian's Compose 2.26 ignores these hooks, so lifecycle.ts runs them itself, whatever the version of Compose.
    ...addLogLimit(omit(service, "post_start", "pre_stop")),
    extra_hosts: listExtraHosts(service),
    labels: {
      ...service.labels,
      ...siteLabels,
      ...(hooks && { [HOOKS_LABEL]: JSON.stringify(hooks) }),
    },
    volumes: mounts.volumes,
  };
  return {
    services: { [node.__service]: definition },
    networks,
    volumes: { ...volumes, ...mounts.declared },
    secrets,
    // Pulumi turns a secret without a value into null.
    configs: configs ?? {},
    // Older versions of Compose do not know this part.
    ...(models && { models }),
  };
}
