/** Module factories that the configurator's tests pass to `jest.mock`. */
import type { paths } from "../../../images/ha/src/paths";

/** Jest gives tests a copy of process.env. Without `env`, execFile would search in the original PATH. */
export function childProcess() {
  const real = jest.requireActual<typeof import("node:child_process")>("node:child_process");
  const execFile = (file: string, args: string[], options: object, done: () => void) =>
    real.execFile(file, args, { ...options, env: process.env }, done);
  return { ...real, execFile };
}

/** A copy of the configurator's paths, which a test can change. */
export const mockablePaths = () => ({
  paths: { ...jest.requireActual<{ paths: typeof paths }>("../../../images/ha/src/paths").paths },
});

/** The configurator's own health checks, which pass unless a test changes the mock. */
export const passingChecks = () => ({
  sendCheck: jest.fn(async () => ({ check: "L7STS", checkStatus: "200" })),
});
