/** Declares the steps of a rollout as Pulumi resources. ../resources/steps.ts carries them out. */
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { listReplaced } from "../../lib/provider/diff";
import { LabResource, type LabResourceOptions } from "../../lib/site/labResource";
import { planGroups, type Group } from "../groups";
import type { GroupProperties, RollingStepInputs, SpareNodesInputs } from "../inputs";
import { checkNodeList, unlessRefused } from "./checkNodeList";
import { buildGuardHooks } from "./guardHooks";
import {
  buildGroupInputs,
  buildLastInputs,
  buildSurge,
  toDeclaredNode,
  type ContainerIds,
  type RolloutArgs,
} from "./stepInputs";

/** What the balancer needs to know about the nodes. */
export interface DeclaredNodes {
  containerIds: ContainerIds;
  /** One value for each step, which changes when the step runs. */
  steps: pulumi.Output<string>[];
  /** Depend on these resources to wait until all running nodes are replaced. */
  rolloutDone: pulumi.Resource[];
}

/** The resource options with which a node takes part in the rollout. It also needs `deleteBeforeReplace: false`. */
export interface DeclaredStep {
  /** For `dependsOn`: the resource that is complete when the new version is checked and the node has no requests. */
  drained(node: ContainerPlan): pulumi.Resource;
  /** For `hooks`: they remove the old container, and first drain it if the step has not run, as with `--replace`. */
  guard(node: ContainerPlan): pulumi.ResourceHookBinding | undefined;
}

/**
 * The steps between which Pulumi replaces the nodes without losing a request. With s1 to s4 in two groups:
 *
 * 1. `group1` starts spare1 and spare2 with the new version. Once they serve, it drains s1 and s3, and Pulumi replaces
 *    these two.
 * 2. `group2` waits until s1 and s3 serve. It then drains s2 and s4, and Pulumi replaces them.
 * 3. `spare` waits until all nodes serve, and removes spare1 and spare2.
 *
 * ../resources/machine.ts lists the phases of each step, and what happens when one fails.
 */
export class Rollout {
  /** The nodes, in the groups that an update replaces one after the other. */
  readonly groups: Group[];
  private readonly steps: RollingStep[] = [];

  constructor(
    private readonly args: RolloutArgs,
    private readonly parent: pulumi.Resource,
  ) {
    const names = args.nodes.map(({ name }) => name);
    checkNodeList("WebApp", names, args.plan.nodeNames);
    this.groups = planGroups(args.nodes, args.plan.groupCount);
  }

  /** @param containerIds those of the earlier groups, for which this step waits */
  declareStep(group: Group, containerIds: ContainerIds): DeclaredStep {
    const { args, parent } = this;
    const { dependsOn, plan } = args;
    const { timeoutSeconds } = plan;
    const inputs = buildGroupInputs(group, containerIds, args);
    const step = new RollingStep(group.name + plan.suffix, inputs, {
      parent,
      dependsOn: unlessRefused(containerIds, dependsOn),
      timeoutSeconds,
    });
    this.steps.push(step);
    const [firstStep] = this.steps;
    // A node without a container has no requests, and only needs a checked version, so it depends on the first step.
    // Its guard must not get `inputs`, which would make it wait for the nodes of the earlier groups.
    const needsDrain = ({ name }: ContainerPlan) => plan.nodesWithContainer.has(name);
    const buildGuardInputs = (node: ContainerPlan) => ({
      node: toDeclaredNode(node, plan),
      step: needsDrain(node) ? { ...inputs, __spares: buildSurge([node], args) } : undefined,
      isChecked: firstStep.hasSeenVersion,
    });
    return {
      drained: (node) => (needsDrain(node) ? step : firstStep),
      guard: (node) => buildGuardHooks(() => buildGuardInputs(node), timeoutSeconds),
    };
  }

  /** Declares the last step, which waits until all nodes serve, and removes the spare nodes. */
  finish(containerIds: ContainerIds): Omit<DeclaredNodes, "containerIds"> {
    const { suffix, timeoutSeconds } = this.args.plan;
    const steps = this.steps.map(({ done }) => done);
    const last = new LabResource<pulumi.Unwrap<SpareNodesInputs>>(
      "SpareNodes",
      `spare${suffix}`,
      buildLastInputs(containerIds, steps, this.args),
      { parent: this.parent, timeoutSeconds },
    );
    return { steps, rolloutDone: [last] };
  }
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
