import { isReviewDryRun } from "../engine/pretend";
import { isMocked } from "../pulumi/internals/runtime";

/** Whether this run of the program talks to a Docker engine. A review and a test with `setMocks` need none. */
export const usesEngine = (): boolean => !isReviewDryRun && !isMocked();
