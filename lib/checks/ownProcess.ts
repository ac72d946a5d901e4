/** What the lab's own program changes in its process. A program of the user has to decide this itself. */
export function prepareProcess(): void {
  // If Pulumi is killed, nobody reads the output of this program any more. Pulumi's SDK reports each failed write, which
  // fails again, and the program would use a whole processor without end.
  for (const stream of [process.stdout, process.stderr]) {
    if (!stream.listeners("error").includes(end)) stream.on("error", end);
  }
  if (!process.env.PULUMI_DEBUG_PROMISE_LEAKS) shortenStackTraces();
}

/**
 * Pulumi records a stack trace for every input of a resource, and shows them only with PULUMI_DEBUG_PROMISE_LEAKS. Whole traces
 * with source maps take more than half of a preview with 50 nodes.
 */
function shortenStackTraces(): void {
  // Four calls show a mistake in the program.
  Error.stackTraceLimit = 4;
  const format = Error.prepareStackTrace?.bind(Error);
  if (!format) return;
  // Pulumi's records are errors without a message.
  Error.prepareStackTrace = (error, calls): unknown =>
    error.message ? format(error, calls) : [error.name, ...calls.map(String)].join("\n    at ");
}

const end = () => process.exit(1);
