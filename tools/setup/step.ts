import { progress } from "./progress";

/** A prerequisite that the setup checks, and installs if it is missing. */
export interface SetupStep {
  name: string;
  /**
   * Returns a short description of what is installed, or undefined if it is missing.
   *
   * @throws with the command that helps if it is installed but unusable
   */
  check(): Promise<string | undefined>;
  /**
   * The installation methods for this machine, in the order in which they are tried.
   *
   * @throws with the command that helps if no method is possible
   */
  methods(): Promise<InstallMethod[]>;
  /** What the user can do if every method fails. */
  help: string;
}

/** One method of installing a prerequisite. */
export interface InstallMethod {
  /** A few words that say what this method does and why. */
  description: string;
  run(): Promise<void>;
}

/**
 * Completes a step: tries its installation methods until the check succeeds.
 *
 * @throws if every method fails, with the reason for each
 */
export async function completeSetupStep(step: SetupStep): Promise<void> {
  const existing = await step.check();
  if (existing !== undefined) return progress.print(`✓ ${step.name}: ${existing}`);
  const started = Date.now();
  const failures: string[] = [];
  for (const method of await step.methods()) {
    try {
      await progress.during(step.name, method.description, () => method.run());
    } catch (error) {
      failures.push(`  ${method.description}: ${(error as Error).message}\n`);
      continue;
    }
    const installed = await step.check();
    if (installed !== undefined) {
      const seconds = Math.round((Date.now() - started) / 1000);
      return progress.print(`✓ ${step.name}: ${installed} (${seconds} s)`);
    }
    failures.push(`  ${method.description}: the command succeeded, but the result is missing\n`);
  }
  const reasons = failures.length > 0 ? `this failed:\n${failures.join("")}  To continue, ` : "";
  throw new Error(`${step.name}: ${reasons}${step.help}`);
}
