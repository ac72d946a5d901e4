/** `npm run test:long`. Jest refuses options that it does not know, so `--resume` reaches runner.ts as a variable. */
import { spawnSync } from "node:child_process";

const args = process.argv.slice(2);
const forJest = args.filter((arg) => arg !== "--resume");
const { status } = spawnSync("jest", ["--selectProjects=slow", "--maxWorkers=3", ...forJest], {
  env: { ...process.env, LONG: "1", LONG_RESUME: args.includes("--resume") ? "1" : "" },
  stdio: "inherit",
});
process.exitCode = status ?? 1;
