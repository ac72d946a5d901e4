/**
 * Pulumi's SDK records a stack trace for every resource and every input. The CLI prints that of a failed resource, so a
 * rejected release would look like a bug in this package.
 */
import { join } from "node:path";

const PACKAGE = join(__dirname, "../../../");
/** npm can install the SDK below this package. */
const DEPENDENCIES = join(PACKAGE, "node_modules/");

const isIn = (folder: string, call?: NodeJS.CallSite) => call?.getFileName()?.includes(folder);

/** For the lab's program. The records would also take more than half of the time of a preview with 50 nodes. */
export const omitAllRecords = (): void => omitRecords(() => true);

/** For a user's Pulumi program, whose own resources keep their traces. */
export const omitOwnRecords = (): void =>
  omitRecords((calls) => calls.some((call) => isIn(PACKAGE, call) && !isIn(DEPENDENCIES, call)));

let installed: typeof Error.prepareStackTrace | undefined;

function omitRecords(isOmitted: (calls: NodeJS.CallSite[]) => boolean): void {
  if (process.env.PULUMI_DEBUG_PROMISE_LEAKS) return;
  const format = Error.prepareStackTrace?.bind(Error);
  // A program can have several sites.
  if (!format || Error.prepareStackTrace === installed) return;
  installed = (error, calls): unknown => {
    const isRecord = !error.message && isIn("@pulumi/pulumi", calls[0]);
    return isRecord && isOmitted(calls) ? error.name : format(error, calls);
  };
  Error.prepareStackTrace = installed;
}
