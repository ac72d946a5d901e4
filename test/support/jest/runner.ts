import { basename, relative } from "node:path";
import Runner, {
  type Test,
  type TestEvents,
  type TestRunnerOptions,
  type TestWatcher,
} from "jest-runner";
import { LONG, RESUME } from "./long";
import { listPassed, readCommit, RESULTS_FILE, saveResult, type Outcome } from "./longResults";

/**
 * These files start many nodes at once, need the only Swarm, read the engine's short history of events, or check
 * promises that hold only if containers start in time.
 */
const NEED_WHOLE_CPU = [
  "balancerUpgrade",
  "dashboard",
  "exampleDashboard",
  "largeLab",
  "releaseLosses",
  "restartedWorker",
  "scaling",
  "stopFirst",
  "swarmDashboard",
  "swarmFaults",
  "swarmMove",
  "swarmReleases",
  "typicalSite",
];

const runsAlone = ({ path }: Test) => NEED_WHOLE_CPU.includes(basename(path, ".test.ts"));

type TestResult = TestEvents["test-file-success"][1];

function decideOutcome(result: TestResult | undefined, wasEdited: boolean): Outcome {
  if (!result || result.testExecError || result.numFailingTests > 0) return "failed";
  return wasEdited || result.numPendingTests + result.numTodoTests > 0 ? "partial" : "passed";
}

/** Runs the files that need the whole CPU one at a time, after all others. A long run also saves its results. */
export default class EngineRunner extends Runner {
  private readonly checkout = this._globalConfig.rootDir;

  override async runTests(selected: Test[], watcher: TestWatcher, options: TestRunnerOptions) {
    if (LONG) this.saveResults();
    const tests = RESUME ? this.skipPassed(selected) : selected;
    const others = tests.filter((test) => !runsAlone(test));
    if (others.length > 0) await super.runTests(others, watcher, options);
    // The option `serial` would run them in the main process, which a hung command then keeps alive.
    for (const test of tests.filter(runsAlone)) await super.runTests([test], watcher, options);
  }

  /** Saves the result of each file as soon as it ends, so that an interrupted run keeps it. */
  private saveResults(): void {
    const { checkout } = this;
    const starts = new Map<string, { commit: string; time: number }>();
    const save = ({ path }: Test, result?: TestResult) => {
      const { commit, time } = starts.get(path)!;
      const seconds = Math.round((Date.now() - time) / 1000);
      const outcome = decideOutcome(result, readCommit(checkout) !== commit);
      saveResult(checkout, { outcome, seconds, commit, file: relative(checkout, path) });
    };
    // The checkout can change during the hours of a run.
    this.on("test-file-start", ([{ path }]) => {
      starts.set(path, { commit: readCommit(checkout), time: Date.now() });
    });
    // Jest calls it a success if it could run the file, whether or not its tests have passed.
    this.on("test-file-success", ([test, result]) => save(test, result));
    this.on("test-file-failure", ([test]) => save(test));
  }

  private skipPassed(tests: Test[]): Test[] {
    const commit = readCommit(this.checkout);
    const passed = listPassed(this.checkout, commit);
    const remaining = tests.filter(({ path }) => !passed.has(relative(this.checkout, path)));
    const count = `${tests.length - remaining.length} of ${tests.length}`;
    console.error(`Skipping ${count} files that have passed on ${commit}; see ${RESULTS_FILE}`);
    return remaining;
  }
}
