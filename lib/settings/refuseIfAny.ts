import * as pulumi from "@pulumi/pulumi";

/** The start of each refusal. sdk/sites.ts replaces it, because the rest of a user's program may have changed. */
export const NOTHING_CHANGED = "nothing was changed";

/** Aborts the program if there are problems, before it declares anything. */
export function refuseIfAny(problems: string[]): void {
  if (problems.length > 0) refuse(...problems);
}

/** @throws pulumi.RunError with a line for each problem; Pulumi shows it without a stack trace */
export function refuse(...problems: string[]): never {
  stopProgram(NOTHING_CHANGED, problems);
}

/** Like {@link refuse}, for a program that has already declared resources. */
export function stopProgram(headline: string, problems: string[]): never {
  const lines = problems.join("\n").replaceAll("\n", "\n  ");
  const error = new pulumi.RunError(`${headline}, because\n  ${lines}`);
  // Pulumi formats the stack trace even though it does not show it. In Node.js 20, `util.inspect` then runs for 15 s
  // and runs out of memory, because of a frame in `node_modules/@pulumi/resource.ts`.
  error.stack = undefined;
  throw error;
}
