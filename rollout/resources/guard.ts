/**
 * Enforces the one rule for nodes: a container is removed only after a stage has drained it.
 *
 * A step drains its group when the version changes. But the provider can decide a replacement too, as after a refresh,
 * and so can the user with `--replace`. Only the creation of the next container is common to all these cases. Pulumi
 * therefore creates each node before it deletes the old one, and the hooks in ../components/guardHooks.ts call these two functions.
 */
import type { DeclaredNode } from "../../lib/haproxy/protocol/declaration";
import type { Context, ProviderFunction } from "../../lib/provider/resourceType";
import { GUARD, serviceKeyOf, type GroupProperties, type GuardRequest } from "../inputs";
import { connectContainers } from "./containers";
import { Session } from "./session";
import type { ContainerIds } from "./stage";
import type { NodeStarter } from "./starter";
import type { WaitingStages } from "./waitingStages";

/** A rollout that the guard has begun. No step expects it, so the guard also finishes it. */
interface UnplannedRollout {
  /** Names of the nodes that are drained, and whose next container does not exist yet. */
  pending: Set<string>;
  /** The nodes that have their next container. */
  replaced: DeclaredNode[];
  ids: ContainerIds;
}

export function defineGuard(
  stages: WaitingStages,
  starter: NodeStarter,
): Record<string, ProviderFunction<GuardRequest>> {
  const guards = new Map<string, ServiceGuard>();
  const guardOf = (step: GroupProperties) => {
    const key = serviceKeyOf(step);
    if (!guards.has(key)) guards.set(key, new ServiceGuard(stages, starter));
    return guards.get(key)!;
  };
  return {
    async [GUARD.beforeCreate]({ isChecked, node, step }, context) {
      if (!isChecked) {
        throw new Error(
          `${node.name} would get a new version without a rollout, because this update skips the rollout's steps; ` +
            "deploy the version without --target and --exclude: npx pulumi up",
        );
      }
      if (step) await guardOf(step).removeOldContainer(node, step, context);
    },

    async [GUARD.afterCreate]({ id, node, step }, context) {
      if (step) await guardOf(step).admit(node, id!, step, context);
    },
  };
}

/** Guards the nodes of one service during one update. */
class ServiceGuard {
  private unplanned?: UnplannedRollout;
  private queue: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly stages: WaitingStages,
    private readonly starter: NodeStarter,
  ) {}

  /** @throws Error if the node cannot be drained safely; its container then stays */
  async removeOldContainer(node: DeclaredNode, step: GroupProperties, context: Context) {
    const containers = connectContainers(step, context);
    const isSuccessor = await this.takeTurn(async () => {
      const isDrained = this.stages.find(step)?.leaving.includes(node.name);
      const old = await containers.inspect(node.name);
      if (old?.isRunning && !isDrained) await this.drain(node, step, context);
      const current = await containers.inspect(node.name);
      return current !== undefined && current.id === this.stages.find(step)?.ids[node.name];
    });
    // After Ctrl-C, Pulumi would not create the next container.
    context.signal.throwIfAborted();
    // The node adopts the container in which a stop-first stage has tried the new version.
    if (!isSuccessor) await containers.removeDrained([node.name]);
    await containers.discardParked([node.name]);
  }

  /** Finishes an unplanned rollout after its last node. With `--target-replace`, no other resource would do that. */
  admit(node: DeclaredNode, id: string, step: GroupProperties, context: Context): Promise<void> {
    return this.takeTurn(async () => {
      const rollout = this.unplanned;
      if (!rollout?.pending.delete(node.name)) return;
      rollout.replaced.push(node);
      rollout.ids[node.name] = id;
      if (rollout.pending.size > 0) return;
      this.unplanned = undefined;
      const lastStep = { ...step, __arrived: rollout.replaced, __containers: rollout.ids };
      const session = await Session.open(this.stages, lastStep, context);
      await session.finish();
    });
  }

  /** Runs the stage that the node's step has not run. */
  private async drain(node: DeclaredNode, step: GroupProperties, context: Context): Promise<void> {
    const hasBegun = this.stages.find(step) !== undefined;
    const surge = { ...step.__spares!, starter: this.starter };
    // A rollout that has begun already has its spare nodes.
    const needsSurge = !hasBegun || surge.inPlace;
    const session = await Session.open(this.stages, step, context, needsSurge ? surge : undefined);
    await session.drainGroup([node.name]);
    if (!hasBegun) this.unplanned = { pending: new Set(), replaced: [], ids: {} };
    this.unplanned?.pending.add(node.name);
  }

  /**
   * Pulumi creates the nodes of a group in parallel, but the balancer runs only one phase at a time. After a failure,
   * the nodes that still wait fail too, and keep their containers.
   */
  private takeTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.queue.then(work);
    this.queue = result;
    return result;
  }
}
