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
  throw new pulumi.RunError(`${headline}, because\n  ${lines}`);
}
