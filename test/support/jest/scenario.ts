/** Like `testTimeout` in jest.config.mjs, this only catches a step that hangs. */
const STEP_TIMEOUT_MS = 900_000;

type Step = [name: string, run: () => unknown];

interface Scenario {
  step(...step: Step): void;
}

/**
 * Declares one test whose steps build on each other, so that `-t TITLE` runs everything that a step needs. The test ends
 * at the first step that fails, and names it.
 */
export function scenario(title: string, declareSteps: (test: Scenario) => void): void {
  const steps: Step[] = [];
  declareSteps({ step: (...step) => steps.push(step) });
  const runSteps = async () => {
    for (const [name, run] of steps) await runStep(name, run);
  };
  test(title, runSteps, steps.length * STEP_TIMEOUT_MS);
}

async function runStep(name: string, run: () => unknown): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error("the step timed out")), STEP_TIMEOUT_MS);
  });
  try {
    await Promise.race([run(), timeout]);
  } catch (error) {
    throw new Error(`step "${name}": ${String(error)}`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
}
