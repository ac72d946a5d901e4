/** Declares the nodes and the steps of their rollout as Pulumi resources. provider.ts carries out the steps. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { MANUAL_NODE_LABEL, SPARE_LABEL, type Label } from "../../lib/engine/labels";
import type { Hooks } from "../../lib/engine/lifecycle";
import type { DeclaredNode } from "../../lib/haproxy/protocol/declaration";
import { asOriginal } from "../../lib/pulumi/asOriginal";
import { listReplaced } from "../../lib/provider/diff";
import { LabResource, type LabResourceOptions } from "../../lib/site/labResource";
import { planUpdate, type PlannedStep } from "../groups";
import { buildGuardOptions } from "./guardHooks";
import type {
  GroupProperties,
  RollingStepInputs,
  SpareNodesInputs,
  SurgeInputs,
  StepInputs,
} from "../inputs";
import type { RolloutPlan } from "../plan";
import type { VisitorPath } from "../visitorPath";

export interface NodeOptions extends pulumi.CustomResourceOptions {
  dependsOn: pulumi.Resource[];
}

/** Creates the nodes: as `docker.Container` in the lab, or with Docker Compose. */
export interface NodeFactory {
  /**
   * @param options make the node wait for the rollout; they replace other options with the same names
   * @param first the resource of the first node; undefined for that node itself
   */
  create(node: ContainerPlan, options: NodeOptions, first?: pulumi.Resource): pulumi.CustomResource;
  /** The inputs of a node or a spare node. A step starts a container from them before Pulumi does. */
  buildInputs(node: ContainerPlan, isSpare: boolean): { name: string; labels: Label<unknown>[] };
  /** Changes with the image, and with anything else that replaces all nodes. */
  version: pulumi.Input<string>;
  /** The settings of a node that cannot change without a new container. */
  listFixedSettings(node: ContainerPlan): unknown;
  /** Whether `create` keeps a container that the step has started. */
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
  factory: NodeFactory;
  rollout: RolloutPlan;
  network: pulumi.Resource;
  identity: Record<"gossipKey" | "labId", pulumi.Output<string>>;
  /** Resources that have to be ready before the first step. */
  dependsOn?: pulumi.Input<pulumi.Resource[]>;
}

/** What the balancer needs to know about the nodes. */
export interface DeclaredNodes {
  /** By node name. */
  containerIds: Record<string, pulumi.Output<string>>;
  /** One value for each step, which changes when the step runs. */
  steps: pulumi.Output<string>[];
  /** Depend on these resources to wait until all running nodes are replaced. */
  rolloutDone: pulumi.Resource[];
}

/**
 * Declares the nodes so that a new version replaces them without losing a request. With s1 to s4 in two groups:
 *
 * 1. `group1` starts spare1 and spare2 with the new version. Once they serve, it drains s1 and s3, and Pulumi replaces
 *    these two.
 * 2. `group2` waits until s1 and s3 serve. It then drains s2 and s4, and Pulumi replaces them.
 * 3. `spare` waits until all nodes serve, and removes spare1 and spare2.
 *
 * machine.ts lists the phases of each step, and what happens when one fails. If Pulumi replaces a node although its
 * step has not run, as with `--replace`, guard.ts runs the same phases for that node.
 */
export function declareRollout(args: RolloutArgs, parent: pulumi.Resource): DeclaredNodes {
  const { nodes, factory, rollout, network, dependsOn = [] } = args;
  const { nodesWithContainer, spares, suffix, timeoutSeconds } = rollout;
  const containerIds: DeclaredNodes["containerIds"] = {};
  const steps: RollingStep[] = [];
  const created: pulumi.Resource[] = [];

  for (const group of planUpdate(nodes, rollout.rollingSteps)) {
    const inputs = buildGroupInputs(group, containerIds, args);
    const step = new RollingStep(group.name + suffix, inputs, {
      parent,
      dependsOn,
      timeoutSeconds,
    });
    steps.push(step);
    const [firstStep] = steps;
    for (const node of group.toReplace) {
      const buildGuardInputs = () => ({
        node: toDeclaredNode(node, rollout),
        step: { ...inputs, __spares: buildSurge([node], args) },
        isChecked: firstStep.hasSeenVersion,
      });
      // A node with a container waits until its step has drained it. Any other node only needs a checked version.
      const awaited = nodesWithContainer.has(node.name) ? step : firstStep;
      const options = buildGuardOptions(buildGuardInputs, timeoutSeconds);
      const resource = factory.create(
        node,
        { ...options, dependsOn: [network, awaited] },
        created[0],
      );
      created.push(resource);
      containerIds[node.name] = resource.id;
    }
  }

  const results = steps.map(({ done }) => done);
  const { originalContainers } = rollout;
  const inputs: SpareNodesInputs = {
    ...buildStepInputs(nodes, containerIds, args),
    left: spares.leftovers,
    ...(originalContainers.length > 0 && {
      former: originalContainers,
      __probeImage: factory.probeImage,
      __hooks: factory.hooks,
    }),
    ...(factory.visitorPath && { __path: factory.visitorPath }),
    __steps: results,
  };
  const last = new LabResource<pulumi.Unwrap<SpareNodesInputs>>(
    "SpareNodes",
    `spare${suffix}`,
    inputs,
    { parent, timeoutSeconds },
  );
  return { containerIds, steps: results, rolloutDone: [last] };
}

/** Prepares the replacement of one group of nodes. */
class RollingStep extends LabResource<GroupProperties> {
  /** Changes with each update of this resource, after which the balancer needs its complete configuration again. */
  declare readonly done: pulumi.Output<string>;
  declare readonly versions: pulumi.Output<Record<string, string>>;
  /** False if `--target` or `--exclude` has skipped this step although the version is new. */
  readonly hasSeenVersion: pulumi.Output<boolean>;

  constructor(name: string, inputs: RollingStepInputs, opts: LabResourceOptions) {
    super("RollingStep", name, inputs, { ...opts, outputs: ["done"] });
    this.hasSeenVersion = pulumi
      .all([this.versions, inputs.versions])
      .apply(([seen = {}, declared]) => listReplaced(seen, declared).length === 0);
  }
}

function buildGroupInputs(
  { isFirst, toReplace, toVerify }: PlannedStep,
  containerIds: DeclaredNodes["containerIds"],
  args: RolloutArgs,
): RollingStepInputs {
  const { nodesWithContainer, surplus } = args.rollout;
  const names = toReplace.map(({ name }) => name);
  const unrecorded = names.filter((name) => args.rollout.unrecorded.includes(name));
  const inputs: RollingStepInputs = {
    ...buildStepInputs(toVerify, containerIds, args),
    versions: digestVersions(toReplace, args),
    __existing: names.filter((name) => nodesWithContainer.has(name)),
  };
  if (isFirst) inputs.__spares = buildSurge(toReplace, args);
  if (isFirst && Object.keys(surplus).length > 0) inputs.surplus = surplus;
  if (unrecorded.length > 0) inputs.unrecorded = unrecorded;
  return inputs;
}

function toDeclaredNode({ name, address }: ContainerPlan, { app }: RolloutPlan): DeclaredNode {
  return { name, address, port: app.port, hasAgent: app.hasAgent };
}

/** @param serving the nodes that already have the new version */
function buildStepInputs(
  serving: ContainerPlan[],
  containerIds: DeclaredNodes["containerIds"],
  { identity, rollout }: RolloutArgs,
): StepInputs {
  const { health, port } = rollout.app;
  return {
    balancer: rollout.balancer,
    __labId: identity.labId,
    __arrived: serving.map((node) => toDeclaredNode(node, rollout)),
    __containers: Object.fromEntries(serving.map(({ name }) => [name, containerIds[name]])),
    __health: health,
    __appPort: port,
    __drainTimeout: rollout.drainTimeout,
    __compareSeconds: rollout.compareSeconds,
    __stopAfter: rollout.stopAfter,
    ...(rollout.isMigration && { __isMigration: true }),
    ...(rollout.suffix && { __suffix: rollout.suffix }),
  };
}

/** The containers that try the new version: spare nodes, or with stop-first the nodes of the group. */
function buildSurge(group: ContainerPlan[], { factory, rollout }: RolloutArgs): SurgeInputs {
  const { app, spares } = rollout;
  const { inPlace, warning } = spares;
  const isSpare = !inPlace;
  const successors = (isSpare ? spares.nodes : group).map((node) => {
    const { name, address } = node;
    const inputs = factory.buildInputs(node, isSpare);
    // Like a manually added node, a spare node is not in Pulumi's state, and `destroy` has to find it by this label.
    const spareLabels = [MANUAL_NODE_LABEL, SPARE_LABEL].map((label) => ({ label, value: name }));
    const labels = isSpare ? [...inputs.labels, ...spareLabels] : inputs.labels;
    return { name, address, hasAgent: !isSpare && app.hasAgent, container: { ...inputs, labels } };
  });
  return {
    nodes: successors,
    ...(inPlace && { inPlace, isAdopted: factory.adoptsSuccessor }),
    warning,
  };
}

/** Each digest includes the secret gossip key, so that nobody can guess the application's secrets from it. */
function digestVersions(nodes: ContainerPlan[], { factory, identity }: RolloutArgs) {
  const versions = pulumi.all([factory.version, identity.gossipKey]).apply(([version, key]) => {
    const digest = (node: ContainerPlan) =>
      createHash("sha256")
        .update(JSON.stringify(asOriginal([key, version, factory.listFixedSettings(node)])))
        .digest("hex");
    return Object.fromEntries(nodes.map((node) => [node.name, digest(node).slice(0, 12)]));
  });
  return pulumi.unsecret(versions);
}
