/**
 * Keeps a setting from deleting the resources that a user has added to `declareLab`.
 *
 * The first update that skips that function has to declare all of the user's resources elsewhere. Whether it does is
 * known only once the rest of index.ts has run, including each `apply`. So the site's resources wait until the program
 * has nothing else to do, which Node.js signals with `beforeExit`. Pulumi's SDK reports the end of the program only at
 * the next such event. Failing at the very end would be too late: before Pulumi replaces the balancer or the network,
 * it deletes the resources that use them.
 */
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import * as pulumi from "@pulumi/pulumi";
import { listDeclared } from "../pulumi/internals/runtime";
import { isUnknown, peek } from "../pulumi/outputs";
import { isClone } from "../settings/configKeys";
import { stopProgram } from "../settings/refuseIfAny";
import { explainDropped, listDropped } from "./droppedResources";
import type { PlannedSite } from "./planSite";

export class UserResourceGuard {
  /** URNs of the user's resources that this update might delete. */
  private readonly atRisk: string[];
  /** What the site's resources depend on. It resolves to no resources, so the state shows no trace of it. */
  private readonly release?: Promise<pulumi.Resource[]>;
  private readonly aliases = new Set<string>();
  private isBalancerAwaited = false;
  /** Whether a preview lacks a value. It does not call the function of an `apply` on such a value. */
  private hasUnknowns = false;

  constructor(private readonly plan: PlannedSite) {
    const { config, recorded } = plan;
    // Nobody edits `declareLab` in an installed package.
    const leavesLab = isClone() && !config.site && !recorded.skipsLab;
    this.atRisk = leavesLab ? recorded.userResources : [];
    if (this.atRisk.length > 0) this.release = this.checkWhenIdle();
  }

  /** The options for the site's resources. The children of a component wait for it. */
  hold(opts: pulumi.ResourceOptions): pulumi.ResourceOptions {
    return this.release ? { ...opts, dependsOn: this.release } : opts;
  }

  /** The options for the network. One that stays does not wait, because the user's resources may wait for it. */
  holdNetwork(opts: pulumi.ResourceOptions): pulumi.ResourceOptions {
    return this.isNetworkReplaced() ? this.hold(opts) : opts;
  }

  /** Notes that the user's code reads the balancer's resource, on whose outputs it may declare more. */
  noteBalancerUse(): void {
    this.isBalancerAwaited = true;
  }

  /** Whether the program has declared all of the user's resources by now. */
  async hasPassed(): Promise<boolean> {
    // Other functions of `apply` may be waiting for the same output as the caller.
    await setImmediate();
    return this.listMissing().length === 0;
  }

  private isNetworkReplaced(): boolean {
    const { driver, name, recorded, subnet } = this.plan.topology.network;
    return recorded?.name !== name || recorded.subnet !== subnet || recorded.driver !== driver;
  }

  private async checkWhenIdle(): Promise<pulumi.Resource[]> {
    await once(process, "beforeExit");
    await this.readSettledOutputs();
    const mayDeclareMore = this.isBalancerAwaited && !this.isNetworkReplaced();
    if (pulumi.runtime.isDryRun()) {
      // In doubt, a preview leaves the decision to the update.
      if (!mayDeclareMore && !this.hasUnknowns) this.refuseMissing();
    } else if (mayDeclareMore) {
      // This listener has to precede the SDK's, which lets Pulumi delete what was not declared.
      process.prependOnceListener("beforeExit", () => this.refuseMissing());
    } else {
      this.refuseMissing();
    }
    return [];
  }

  /** Reads the outputs that have a value by now. The others wait for the release, so awaiting them would never end. */
  private async readSettledOutputs(): Promise<void> {
    for (const { aliases, resource } of listDeclared()) {
      for (const alias of aliases) {
        void peek(pulumi.output(alias)).then((urn) => urn && this.aliases.add(urn));
      }
      if (pulumi.CustomResource.isInstance(resource)) {
        void isUnknown(resource.id).then((unknown) => (this.hasUnknowns ||= unknown));
      }
    }
    await setImmediate();
  }

  private listMissing(): string[] {
    const unaliased = this.atRisk.filter((urn) => !this.aliases.has(urn));
    return unaliased.length > 0 ? listDropped(unaliased, listDeclared()) : [];
  }

  private refuseMissing(): void {
    const missing = this.listMissing();
    if (missing.length === 0) return;
    const problem = explainDropped(this.plan.config, missing);
    stopProgram("the update would delete resources that you have added", [problem]);
  }
}
