/** Builds the inputs of the steps of a rollout. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { MANUAL_NODE_LABEL, SPARE_LABEL, type Label } from "../../lib/engine/labels";
import type { Hooks } from "../../lib/engine/lifecycle";
import type { DeclaredNode } from "../../lib/haproxy/protocol/declaration";
import { asOriginal } from "../../lib/pulumi/asOriginal";
import type { Group } from "../groups";
import type {
  MigrationInputs,
  RollingStepInputs,
  SpareNodesInputs,
  SurgeInputs,
  StepInputs,
} from "../inputs";
import type { RolloutPlan } from "../plan";
import type { VisitorPath } from "../visitorPath";

/** What a rollout has to know about the nodes, which are a `docker.Container` in the lab, or run by Docker Compose. */
export interface NodeTemplate {
  /** The inputs of a node or a spare node. A step starts a container from them before Pulumi does. */
  buildInputs(
    node: ContainerPlan,
    isSpare: boolean,
  ): { name: string; labels: pulumi.Input<Label<unknown>[]> };
  /** Changes with the image, and with anything else that replaces all nodes. */
  version: pulumi.Input<string>;
  /** The settings of a node that cannot change without a new container. */
  listFixedSettings(node: ContainerPlan): unknown;
  /** Whether the node's resource keeps a container that the step has started. */
  adoptsSuccessor?: true;
  /** The image that checks the nodes' health in a migration, when there is no balancer yet. */
  probeImage?: pulumi.Input<string>;
  /** The lifecycle hooks of the original containers in a migration. */
  hooks?: pulumi.Input<Hooks>;
  /** The proxies in front of the service. */
  visitorPath?: VisitorPath;
}

export interface RolloutArgs {
  nodes: ContainerPlan[];
  template: NodeTemplate;
  plan: RolloutPlan;
  identity: Record<"gossipKey" | "labId", pulumi.Output<string>>;
  /** Resources that have to be ready before the first step. */
  dependsOn?: pulumi.Input<pulumi.Resource[]>;
}

/** By node name. */
export type ContainerIds = Record<string, pulumi.Output<string>>;

export function buildGroupInputs(
  { isFirst, nodes, toVerify }: Group,
  containerIds: ContainerIds,
  args: RolloutArgs,
): RollingStepInputs {
  const { nodesWithContainer, surplus } = args.plan;
  const names = nodes.map(({ name }) => name);
  const unrecorded = names.filter((name) => args.plan.unrecorded.includes(name));
  const inputs: RollingStepInputs = {
    ...buildStepInputs(toVerify, containerIds, args),
    versions: digestVersions(nodes, args),
    __existing: names.filter((name) => nodesWithContainer.has(name)),
  };
  if (isFirst) inputs.__spares = buildSurge(nodes, args);
  if (isFirst && Object.keys(surplus).length > 0) inputs.surplus = surplus;
  if (unrecorded.length > 0) inputs.unrecorded = unrecorded;
  if (args.plan.isRestart) inputs.restart = true;
  if (!isFirst || !args.plan.stopsOriginalsFirst) return inputs;
  const all = args.nodes.map((node) => toDeclaredNode(node, args.plan));
  // With the balancer's image among its inputs, the step waits for the last build before the site goes down.
  return { ...inputs, ...buildMigrationInputs(args), __nodes: all };
}

function buildMigrationInputs({ plan, template }: RolloutArgs): MigrationInputs {
  return {
    ...(plan.originalContainers.length > 0 && {
      former: plan.originalContainers,
      __probeImage: template.probeImage,
      __hooks: template.hooks,
    }),
    ...(template.visitorPath && { __path: template.visitorPath }),
  };
}

/** @param results the output `done` of each step */
export function buildLastInputs(
  containerIds: ContainerIds,
  results: pulumi.Output<string>[],
  args: RolloutArgs,
): SpareNodesInputs {
  const { nodes, plan } = args;
  return {
    ...buildStepInputs(nodes, containerIds, args),
    left: plan.spares.leftovers,
    ...buildMigrationInputs(args),
    __steps: results,
  };
}

export function toDeclaredNode(
  { name, address }: ContainerPlan,
  { app }: RolloutPlan,
): DeclaredNode {
  return { name, address, port: app.port, hasAgent: app.hasAgent };
}

/** @param serving the nodes that already have the new version */
function buildStepInputs(
  serving: ContainerPlan[],
  containerIds: ContainerIds,
  { identity, plan }: RolloutArgs,
): StepInputs {
  const { currentPort, health, port } = plan.app;
  return {
    balancer: plan.balancer,
    __labId: identity.labId,
    __arrived: serving.map((node) => toDeclaredNode(node, plan)),
    __containers: Object.fromEntries(serving.map(({ name }) => [name, containerIds[name]])),
    __health: health,
    __appPort: port,
    __drainTimeout: plan.drainTimeout,
    __compareSeconds: plan.compareSeconds,
    __stopAfter: plan.stopAfter,
    ...(currentPort && { __currentPort: currentPort }),
    ...(plan.isMigration && { __isMigration: true }),
    ...(plan.suffix && { __suffix: plan.suffix }),
  };
}

/** The containers that try the new version: spare nodes, or with stop-first the nodes of the group. */
export function buildSurge(group: ContainerPlan[], { template, plan }: RolloutArgs): SurgeInputs {
  const { app, spares } = plan;
  const { inPlace, warning } = spares;
  const isSpare = !inPlace;
  const successors = (isSpare ? spares.nodes : group).map((node) => {
    const { name, address } = node;
    const inputs = template.buildInputs(node, isSpare);
    // Like a manually added node, a spare node is not in Pulumi's state, and `destroy` has to find it by this label.
    const spareLabels = [MANUAL_NODE_LABEL, SPARE_LABEL].map((label) => ({ label, value: name }));
    const labels = isSpare
      ? pulumi.output(inputs.labels).apply((own) => [...own, ...spareLabels])
      : inputs.labels;
    return { name, address, hasAgent: !isSpare && app.hasAgent, container: { ...inputs, labels } };
  });
  return {
    nodes: successors,
    ...(inPlace && {
      inPlace,
      isAdopted: template.adoptsSuccessor,
      lastCheck: plan.lastCheck,
      patienceMs: plan.patienceMs,
    }),
    warning,
    pendingEdit: plan.pendingEdit,
    outages: plan.outages,
  };
}

/** Each digest includes the secret gossip key, so that nobody can guess the application's secrets from it. */
function digestVersions(nodes: ContainerPlan[], { template, identity }: RolloutArgs) {
  const versions = pulumi.all([template.version, identity.gossipKey]).apply(([version, key]) => {
    const digest = (node: ContainerPlan) =>
      createHash("sha256")
        .update(JSON.stringify(asOriginal([key, version, template.listFixedSettings(node)])))
        .digest("hex");
    return Object.fromEntries(nodes.map((node) => [node.name, digest(node).slice(0, 12)]));
  });
  return pulumi.unsecret(versions);
}
