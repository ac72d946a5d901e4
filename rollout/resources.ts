/** Declares the nodes and the steps of their rollout as Pulumi resources. provider.ts carries out the steps. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { MANUAL_NODE_LABEL, SPARE_LABEL, type Label } from "../lib/engine/labels";
import type { Hooks } from "../lib/engine/lifecycle";
import { completeHealth } from "../lib/haproxy/proxySettings";
import { asOriginal } from "../lib/text/asOriginal";
import { LabResource, type LabResourceOptions } from "../plugins/labResource";
import type { RollingStepInputs, SpareNodesInputs, TrialInputs, StepInputs } from "./inputs";
import { planUpdate, type PlannedStep } from "./groups";
import type { RolloutPlan } from "./planRollout";

/** Creates the nodes: as `docker.Container` in the lab, or with Docker Compose. */
export interface NodeFactory {
  /** @param step runs before the node is replaced, and may already have started its next container */
  create(
    node: ContainerPlan,
    dependsOn: pulumi.Resource[],
    step: RollingStep,
  ): pulumi.CustomResource;
  /** The inputs of a node or a spare node. A step starts a container from them before Pulumi does. */
  buildInputs(node: ContainerPlan, isSpare: boolean): { name: string; labels: Label<unknown>[] };
  /** Changes with the image, and with anything else that replaces all nodes. */
  version: pulumi.Input<string>;
  /** The settings of a node that cannot change without a new container. */
  listFixedSettings(node: ContainerPlan): unknown;
  /** Whether `create` keeps a container that the step has started. */
  adoptsTrial?: true;
  /** The image that checks the nodes' health in a migration, when there is no balancer yet. */
  probeImage?: pulumi.Input<string>;
  /** The lifecycle hooks of the original containers in a migration. */
  hooks?: pulumi.Input<Hooks>;
}

export interface RolloutArgs {
  nodes: ContainerPlan[];
  factory: NodeFactory;
  rollout: RolloutPlan;
  network: pulumi.Resource;
  identity: Record<"gossipKey" | "labId", pulumi.Output<string>>;
  /** Resources that have to be ready before the first step. */
  dependsOn?: pulumi.Resource[];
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
 * machine.ts lists the phases of each step, and what happens when one fails.
 */
export function declareRollout(args: RolloutArgs, parent: pulumi.Resource): DeclaredNodes {
  const { nodes, factory, rollout, network, dependsOn = [] } = args;
  const { running, spares, surplus, suffix, timeoutSeconds } = rollout;
  const containerIds: DeclaredNodes["containerIds"] = {};
  const steps: DeclaredNodes["steps"] = [];

  for (const group of planUpdate(nodes, spares.nodes, rollout.rollingSteps)) {
    const inputs = buildGroupInputs(group, containerIds, args);
    const step = new RollingStep(group.name + suffix, inputs, {
      parent,
      dependsOn,
      timeoutSeconds,
    });
    steps.push(step.done);
    for (const node of group.toReplace) {
      // A new node has no visitors, so it starts at once, unless a surplus node could still hold a lock or a port.
      const mustWait = running.has(node.name) || Object.keys(surplus).length > 0;
      containerIds[node.name] = factory.create(
        node,
        mustWait ? [network, step] : [network],
        step,
      ).id;
    }
  }

  const { originalContainers } = rollout;
  const inputs: SpareNodesInputs = {
    ...buildStepInputs(nodes, containerIds, args),
    left: spares.leftovers,
    ...(originalContainers.length > 0 && {
      former: originalContainers,
      __probeImage: factory.probeImage,
      __hooks: factory.hooks,
    }),
    __steps: steps,
  };
  const last = new LabResource("SpareNodes", `spare${suffix}`, inputs, { parent, timeoutSeconds });
  return { containerIds, steps, rolloutDone: [last] };
}

/** Prepares the replacement of one group of nodes. */
export class RollingStep extends LabResource {
  /** Changes with each update of this resource, after which the balancer needs its complete configuration again. */
  declare readonly done: pulumi.Output<string>;
  declare readonly versions: pulumi.Output<Record<string, string>>;
  /** The versions of the nodes, if this step starts their next containers itself. */
  readonly trialVersions?: pulumi.Output<Record<string, string>>;

  constructor(name: string, inputs: RollingStepInputs, opts: LabResourceOptions) {
    super("RollingStep", name, { ...inputs, done: undefined }, opts);
    if (inputs.__spares?.inPlace) this.trialVersions = this.versions;
  }
}

function buildGroupInputs(
  { toReplace, toVerify, trialNodes }: PlannedStep,
  containerIds: DeclaredNodes["containerIds"],
  args: RolloutArgs,
): RollingStepInputs {
  const { surplus, versions } = args.rollout;
  const recorded = toReplace.flatMap(({ name }) =>
    versions?.[name] ? [[name, versions[name]] as const] : [],
  );
  const unrecorded = args.rollout.unrecorded.filter((name) =>
    toReplace.some((node) => node.name === name),
  );
  return {
    ...buildStepInputs(toVerify, containerIds, args),
    versions: digestVersions(toReplace, args),
    ...(recorded.length > 0 && { __before: Object.fromEntries(recorded) }),
    __spares: trialNodes && buildTrial(trialNodes, args),
    ...(trialNodes && Object.keys(surplus).length > 0 && { surplus }),
    ...(unrecorded.length > 0 && { __unrecorded: unrecorded }),
  };
}

/** @param serving the nodes that already have the new version */
function buildStepInputs(
  serving: ContainerPlan[],
  containerIds: DeclaredNodes["containerIds"],
  { identity, rollout }: RolloutArgs,
): StepInputs {
  const { hasAgent, health, port } = rollout.app;
  return {
    balancer: rollout.balancer,
    __labId: identity.labId,
    __arrived: serving.map(({ name, address }) => ({ name, address, port, hasAgent })),
    __containers: Object.fromEntries(serving.map(({ name }) => [name, containerIds[name]])),
    __health: completeHealth(health),
    __appPort: port,
    __drainTimeout: rollout.drainTimeout,
    __compareSeconds: rollout.compareSeconds,
    __stopAfter: rollout.stopAfter,
    ...(rollout.isMigration && { __isMigration: true }),
    ...(rollout.suffix && { __suffix: rollout.suffix }),
  };
}

/** The containers that try the new version: spare nodes, or with stop-first the nodes of the first group. */
function buildTrial(nodes: ContainerPlan[], { factory, rollout }: RolloutArgs): TrialInputs {
  const { app, running, spares } = rollout;
  const { warning } = spares;
  if (running.size === 0) return { nodes: [], warning };
  const isSpare = spares.nodes.length > 0;
  const trialNodes = nodes.map((node) => {
    const { name, address } = node;
    const inputs = factory.buildInputs(node, isSpare);
    // Like a manually added node, a spare node is not in Pulumi's state, and `destroy` has to find it by this label.
    const spareLabels = [MANUAL_NODE_LABEL, SPARE_LABEL].map((label) => ({ label, value: name }));
    const labels = isSpare ? [...inputs.labels, ...spareLabels] : inputs.labels;
    return { name, address, hasAgent: !isSpare && app.hasAgent, container: { ...inputs, labels } };
  });
  return {
    nodes: trialNodes,
    ...(!isSpare && { inPlace: true, isAdopted: factory.adoptsTrial }),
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
