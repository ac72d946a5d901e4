import { setTimeout as delay } from "node:timers/promises";
import type * as pulumi from "@pulumi/pulumi";
import { omit, type ComposeModel } from "../compose/model";
import { chooseProject, ofHooks } from "../compose/containers";
import { findHooks, type NodeModel } from "../compose/nodeModel";
import { limitLog } from "../compose/logLimit";
import { runCompose } from "../compose/run";
import { connectDocker } from "../../lib/engine/connect";
import { formatHookFailure, runHook } from "../../lib/engine/lifecycle";
import { endContainer, endListed } from "../../lib/engine/remove";
import { HOOKS_LABEL, toLabelMap, type Label } from "../../lib/engine/labels";
import type { HealthCheck } from "../../lib/settings/version";
import type { Restarts } from "../compose/changes";
import {
  isUnknown,
  warnIn,
  type Changes,
  type Context,
  type DiffKind,
  type ResourceType,
} from "../../plugins/resourceType";
import { findTried, isGone } from "../../rollout/existingContainers";
import { diffParts } from "../../plugins/diff";
import { nameVolumes } from "./nodeVolumes";
import { probeNodes } from "../../rollout/health/probe";

interface FirstCheck {
  address: string;
  port: number;
  health: HealthCheck;
  image: pulumi.Input<string>;
}

/** What an update has to know about a node beside its settings. A preview does not show what begins with two underscores. */
export interface Marks {
  /** Digest of the version that the update has tried in this container. */
  __digest?: pulumi.Input<string>;
  /** The health check that has to pass before other nodes start, and the image that makes it. */
  __first?: pulumi.Input<FirstCheck | undefined>;
  /** How often Compose has replaced the services after which the node has to start again. */
  restarts?: pulumi.Input<Restarts | undefined>;
}

export interface ComposeNode extends NodeModel, pulumi.Unwrap<Marks> {
  labels: Label[];
  __service: string;
  __project: string;
  __folder: string;
}

interface Found {
  /** What a refresh has found, if the container does not run. */
  state?: string;
}

const PARTS = [
  ...(["name", "service", "networks", "volumes", "secrets", "configs", "models"] as const),
  ...(["restarts", "state"] as const),
];

/** A node of an application from a compose file. Its id is that of its container. */
export const composeNode: ResourceType<ComposeNode, Found> = {
  async diff(olds, news, id) {
    // Pulumi asks so before it deletes another resource, such as a database whose address the nodes have. With a change here, it
    // would first delete all nodes.
    if (isUnknown(news.service)) return {};
    if (await isGone(id, olds.name)) return { name: "update-replace" };
    const changes = Object.entries(diffParts(PARTS, olds, news));
    const replacing = changes.map(([path, kind]) => [path, `${kind}-replace` as DiffKind]);
    return Object.fromEntries(replacing) as Changes;
  },

  async apply(inputs, context) {
    const id =
      (await findTried(inputs.name, inputs.__digest)) ?? (await startNode(inputs, context));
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
    endContainer(connectDocker().getContainer(context.id), warnIn(context)),
};

/** How long the next run of Compose waits for more nodes, ms. Pulumi starts all nodes of a group in one moment. */
const GATHER_MS = 30;

interface Run {
  nodes: ComposeNode[];
  contexts: Context[];
  ended: Promise<void>;
}
/** The next run of each Compose project. A program can have several sites. */
const next = new Map<string, Run>();

/** Starts a node with any name and address, together with the others of this moment. @returns the container's id */
export async function startNode(node: ComposeNode, context: Context): Promise<string> {
  const run = next.get(node.__project) ?? { nodes: [], contexts: [], ended: Promise.resolve() };
  if (run.nodes.length === 0) {
    next.set(node.__project, run);
    run.ended = delay(GATHER_MS).then(() => {
      next.delete(node.__project);
      return start(run);
    });
  }
  run.nodes.push(node);
  run.contexts.push(context);
  const error = await run.ended.catch((error: Error) => error);
  const container = connectDocker().getContainer(node.name);
  const found = await container.inspect().catch(() => undefined);
  // An error of one node does not concern those that run.
  if (error && !found?.State.Running) throw error;
  try {
    for (const hook of node.service.post_start ?? [])
      await runHook(container, hook, context.signal);
  } catch (cause) {
    context.signal.throwIfAborted();
    throw new Error(formatHookFailure("post_start", node.name, (cause as Error).message), {
      cause,
    });
  }
  return found!.Id;
}

const HOOK_RETAINED = / \(hook container \w+ retained for inspection\)/g;

/** Only Compose starts a new container, because it then copies the secrets and configs into it. */
async function start({ nodes, contexts }: Run): Promise<void> {
  const containers = await connectDocker().listContainers({ all: true });
  const projectOf = (node: ComposeNode) => chooseProject(node.__project, node.name, containers);
  const onLine = (line: string) => contexts.forEach(({ log }) => log("info", line, true));
  const runs = [...new Set(nodes.map(projectOf))].map(async (project) => {
    const members = nodes.filter((node) => projectOf(node) === project);
    const model = await describeAll(project, members);
    const run = { project, folder: members[0].__folder, model, signal: contexts[0].signal, onLine };
    // An interrupted run leaves containers without all their networks, and Compose would continue with them.
    try {
      await runCompose(run, "up", "--detach", "--no-build", "--force-recreate");
    } catch (error) {
      // Compose keeps the container of a failed `pre_start`, which would block the removal of the volumes and the image.
      for (const { __service } of members) await endListed(ofHooks(project, __service));
      throw new Error((error as Error).message.replace(HOOK_RETAINED, ""), { cause: error });
    }
  });
  // After an error, the caller has to find all containers that the runs have started.
  await Promise.allSettled(runs);
  await Promise.all(runs);
}

async function describeAll(project: string, nodes: ComposeNode[]): Promise<ComposeModel> {
  const merged: Record<string, object> = {};
  for (const parts of await Promise.all(nodes.map(describe))) {
    for (const [key, part] of Object.entries(parts)) merged[key] = { ...merged[key], ...part };
  }
  return { name: project, ...merged } as ComposeModel;
}

/** Docker's documented default. Docker Desktop gives a container without a setting of its own only 1 s. */
const DEFAULT_GRACE_PERIOD = "10s";

/** The complete model of a node. */
async function describe(node: ComposeNode): Promise<Omit<ComposeModel, "name">> {
  const { labels, service, volumes, networks, secrets, configs, models } = node;
  const own = toLabelMap(labels);
  const [mounts, limited] = await Promise.all([nameVolumes(node), limitLog()]);
  const hooks = findHooks(service);
  const described = {
    stop_grace_period: DEFAULT_GRACE_PERIOD,
    // Debian's Compose 2.26 ignores these hooks, so lifecycle.ts runs them with every version.
    ...limited(omit(service, "post_start", "pre_stop")),
    labels: { ...service.labels, ...own, ...(hooks && { [HOOKS_LABEL]: JSON.stringify(hooks) }) },
    volumes: mounts.volumes,
  };
  return {
    services: { [node.__service]: described },
    networks,
    volumes: { ...volumes, ...mounts.declared },
    secrets,
    // Pulumi turns a secret without a value into null.
    configs: configs ?? {},
    // Older versions of Compose do not know this part.
    ...(models && { models }),
  };
}
