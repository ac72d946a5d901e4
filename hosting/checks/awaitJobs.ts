/** Lets the job of an interrupted update finish before the next update looks at the site. */
import * as pulumi from "@pulumi/pulumi";
import { poll } from "../../lib/engine/poll";
import { isScalingOnly } from "../../lib/pulumi/unattended";
import type { LabConfig } from "../../lib/settings/labConfig";
import { refuseIfAny } from "../../lib/settings/refuseIfAny";
import type { ComposeModel } from "../compose/model";
import { formatJobCommands, listRunningJobs } from "../release/runningJobs";

const POLL_INTERVAL_MS = 500;

/**
 * A rollback and the autoscaler run no job, so they need not wait.
 *
 * @param models see `selectRunningJobs`
 * @throws pulumi.RunError if a job still runs after `readyTimeout`
 */
export async function awaitJobs(config: LabConfig, ...models: ComposeModel[]): Promise<void> {
  if (config.rollback || isScalingOnly()) return;
  const { readyTimeout } = config;
  const running = await listRunningJobs(...models);
  for (const { service } of running) {
    await pulumi.log.warn(
      `the job ${service} still runs, so the update first waits for it, for at most ${readyTimeout} s (readyTimeout)`,
    );
  }
  if (running.length === 0 || pulumi.runtime.isDryRun()) return;
  const remaining = await poll(
    () => listRunningJobs(...models),
    (jobs) => jobs.length === 0,
    { everyMs: POLL_INTERVAL_MS, withinMs: 1000 * readyTimeout },
  );
  refuseIfAny(
    remaining.map(
      (job) =>
        `the job ${job.service} still runs after ${readyTimeout} s; once it has finished, run the same command again\n` +
        formatJobCommands(job),
    ),
  );
}
