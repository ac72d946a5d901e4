/** Tells the configurator what the update is doing and how it has ended, for `status` and the dashboard. */
import { hostname } from "node:os";
import { callConfigurator } from "../../lib/haproxy/client";
import type {
  NodeWork,
  UpdateFailure,
  UpdateReport,
  UpdateStep,
} from "../../lib/haproxy/protocol/update";
import { parseUrn } from "../../lib/provider/protocol";
import type { Context } from "../../lib/provider/resourceType";
import { readRestart } from "../../lib/settings/restart";
import type { ProgressRequest } from "../inputs";

/** Builds and jobs have no time limit, so this is a guess. */
const UNLIMITED_STEP_S = 1800;
/** A balancer that hangs must not hold up the update. */
const SEND_TIMEOUT_MS = 3000;

/** By the name of the balancer. Pulumi starts a new provider for each update. */
const updates = new Map<string, UpdateProgress>();

/** @returns undefined if the program does not run, as in `pulumi destroy` */
export const progressOf = (balancer: string) => updates.get(balancer);

/** The progress of the site to which a resource belongs. `shop-api-s1` belongs to `shop-api`, if there is one. */
export function progressOfResource(urn: string): UpdateProgress | undefined {
  const owners = [...updates.values()].filter(
    ({ site }) => site === undefined || parseUrn(urn).name.startsWith(`${site}-`),
  );
  return owners.sort((a, b) => (b.site?.length ?? 0) - (a.site?.length ?? 0))[0];
}

/** The lines after the first can quote a log. Pulumi masks the secrets in it only in its own output. */
export const withoutLog = (message: string) => message.split("\n")[0];

/** The balancer may be missing, stopped, busy or older. Whatever else is wrong with it, the update itself reports. */
const ignoreLostReport = (): undefined => undefined;

export const assignWork = (names: string[], work: NodeWork) =>
  Object.fromEntries(names.map((name) => [name, work]));

/** The progress of one site's update. A report that gets lost changes nothing about the update. */
export class UpdateProgress {
  report: UpdateReport = {
    startedAt: Date.now(),
    deadline: Date.now() + 1000 * UNLIMITED_STEP_S,
    sender: { hostname: hostname(), pid: process.pid },
    restart: readRestart()?.command,
    steps: ["preparing"],
    work: {},
    outdated: {},
  };
  /** Whether the update has checked the whole site; see resources/checkSite.ts. */
  hasVerdict = false;
  /** Whether Pulumi has got as far as haproxy.cfg. It tells no provider that another one has failed. */
  isComplete = false;
  /** The nodes that are no longer declared. */
  readonly surplus: string[] = [];
  private delivered?: UpdateReport;
  private queue: Promise<void> = Promise.resolve();

  private constructor(
    readonly site: string | undefined,
    readonly findBalancer: () => Promise<string | undefined>,
  ) {}

  /** @param findBalancer returns the name or id of the container that gets the reports */
  static begin(
    { balancer, site }: ProgressRequest,
    findBalancer: () => Promise<string | undefined>,
    { onExit, onFailure, signal }: Context,
  ): void {
    const progress = new UpdateProgress(site, findBalancer);
    updates.set(balancer, progress);
    onFailure(async (urn) => {
      if (progressOfResource(urn) === progress)
        progress.fail(signal.aborted ? "interrupted" : "failed");
      return [];
    });
    onExit(() => progress.end());
    void progress.send();
  }

  /**
   * Reports a step. Whoever drains or stops a container awaits the result first, so that nobody takes that for a fault.
   *
   * @param seconds the time limit of the step
   */
  enter(step: UpdateStep, work: UpdateReport["work"] = {}, seconds = UNLIMITED_STEP_S) {
    this.report = {
      ...this.report,
      steps: [...this.report.steps.filter((earlier) => earlier !== step), step],
      work: { ...work, ...assignWork(this.surplus, "removing") },
      deadline: Date.now() + 1000 * seconds,
    };
    return this.send();
  }

  /** Reports that the current step is complete. Pulumi can do other work before the next one. */
  leave(): void {
    void this.enter(this.report.steps.at(-1)!);
  }

  removeSurplus(names: string[]): Promise<void> {
    this.surplus.push(...names);
    return this.enter("removing");
  }

  /** Reports the services that stay stopped during the rollout. */
  suspend(services: string[]): void {
    this.report = { ...this.report, suspended: [...(this.report.suspended ?? []), ...services] };
    void this.send();
  }

  hasRollout(service: string): boolean {
    return service in this.report.outdated;
  }

  /** The next step reports this. @param outdated ids of the containers with the old version */
  beginRollout(rollout: NonNullable<UpdateReport["rollout"]>, outdated: string[]): void {
    this.report = {
      ...this.report,
      rollout,
      outdated: { ...this.report.outdated, [rollout.service]: outdated },
      canary: undefined,
    };
  }

  /**
   * Only the first failure counts, because the others follow from it.
   *
   * @param reason must not quote a log or the output of another program, which can contain secrets
   */
  fail(kind: UpdateFailure["kind"], reason?: string): void {
    if (this.report.failure) return;
    this.report = { ...this.report, failure: { kind, step: this.report.steps.at(-1)!, reason } };
    void this.send();
  }

  private end(): Promise<void> {
    this.report = { ...this.report, endedAt: Date.now() };
    if (!this.isComplete) this.fail("failed");
    return this.send();
  }

  /** The reports arrive in order. One that is outdated before its turn is skipped. */
  private send(): Promise<void> {
    this.queue = this.queue.then(() => this.deliver()).catch(ignoreLostReport);
    return this.queue;
  }

  private async deliver(): Promise<void> {
    const { report } = this;
    if (report === this.delivered) return;
    const balancer = await this.findBalancer();
    if (!balancer) return;
    const signal = AbortSignal.timeout(SEND_TIMEOUT_MS);
    const outcome = await callConfigurator(balancer, { do: "update", report }, { signal });
    this.delivered = report;
    // A new balancer would not know the counts.
    if ("done" in outcome && this.report.rollout === report.rollout)
      this.report.canary = outcome.report?.canary;
  }
}
