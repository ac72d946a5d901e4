import * as pulumi from "@pulumi/pulumi";
import { isReviewDryRun } from "../engine/pretend";
import { isMocked } from "../pulumi/internals/runtime";

/**
 * Whether this run of the program may change the engine. Only such a run declares hooks: a preview would register them
 * without calling any, and under `setMocks` Pulumi would wait for one forever.
 */
export const changesEngine = (): boolean =>
  !pulumi.runtime.isDryRun() && !isReviewDryRun && !isMocked();
