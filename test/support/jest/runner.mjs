import { basename } from "node:path";
import Runner from "jest-runner";

/**
 * These files start many nodes at once, need the only Swarm, read the engine's short history of events, or check
 * promises that hold only if containers start in time.
 */
const NEED_WHOLE_CPU = [
  "balancerUpgrade",
  "largeLab",
  "releaseLosses",
  "restartedWorker",
  "scaling",
  "stopFirst",
  "swarmFaults",
  "swarmMove",
  "swarmReleases",
  "typicalSite",
];

const runsAlone = ({ path }) => NEED_WHOLE_CPU.includes(basename(path, ".test.ts"));

/** Runs the files that need the whole CPU one at a time, after all others. */
export default class HeavyFilesAlone extends Runner {
  async runTests(tests, watcher, options) {
    const others = tests.filter((test) => !runsAlone(test));
    if (others.length > 0) await super.runTests(others, watcher, options);
    // The option `serial` would run them in the main process, which a hung command then keeps alive.
    for (const test of tests.filter(runsAlone)) await super.runTests([test], watcher, options);
  }
}
