/** Adjusts the process of the lab's program. A user's Pulumi program controls its process itself. */
export function prepareProcess(): void {
  // If Pulumi is killed, nothing reads this program's output. Pulumi's SDK reports each failed write with another
  // write, so the program would spin forever at full CPU.
  for (const stream of [process.stdout, process.stderr]) {
    if (!stream.listeners("error").includes(exitWithError)) stream.on("error", exitWithError);
  }
  if (!process.env.PULUMI_DEBUG_PROMISE_LEAKS) shortenStackTraces();
}

/**
 * Pulumi records a stack trace for every resource input, but shows the traces only with PULUMI_DEBUG_PROMISE_LEAKS.
 * Full traces with source maps take more than half of the time of a preview with 50 nodes.
 */
function shortenStackTraces(): void {
  // Four frames are enough to locate a bug in the program.
  Error.stackTraceLimit = 4;
  const format = Error.prepareStackTrace?.bind(Error);
  if (!format) return;
  // Pulumi records its traces as errors without a message.
  Error.prepareStackTrace = (error, calls): unknown =>
    error.message ? format(error, calls) : [error.name, ...calls.map(String)].join("\n    at ");
}

const exitWithError = () => process.exit(1);
