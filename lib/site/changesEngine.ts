import * as pulumi from "@pulumi/pulumi";
import { usesEngine } from "../checks/usesEngine";

/**
 * Whether this run of the program may change the engine. Only such a run declares hooks: a preview would register them
 * without calling any, and under `setMocks` Pulumi would wait for one forever.
 */
export const changesEngine = (): boolean => !pulumi.runtime.isDryRun() && usesEngine();
