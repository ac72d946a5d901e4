/** `npm run test:feature`: runs the checks of features, the quickest first, and stops after the first one that fails. */
import { spawnSync } from "node:child_process";
import { runCommand } from "../../../tools/cli/command";
import { UsageError } from "../../../tools/cli/usageError";
import { buildPatterns, hasShortTests, listFeatures } from "./features";
import { NEEDS } from "./needs";

const OPTIONS = ["--long", "--resume"];

function formatUsage(): string {
  return `usage: npm run test:feature -- FEATURE… [--long [--resume]]

Runs the type check, and the unit and end-to-end tests of each FEATURE:
${listFeatures()
  .map((name) => `  ${name}`)
  .join("\n")}

  --long    also runs its long tests
  --resume  skips the long test files that have passed on this commit

CONTRIBUTING.md says which features test shared code, such as lib/.`;
}

/** @returns the npm scripts to run, each with its arguments */
function planScripts(args: string[]): string[][] {
  const refuse = (reason: string) => new UsageError(`${reason}\n\n${formatUsage()}`);
  const features = args
    .filter((arg) => !OPTIONS.includes(arg))
    // The shell completes the name of a source folder with a slash.
    .map((arg) => arg.replace(/\/$/, ""));
  const unknown = features.find((name) => !listFeatures().includes(name));
  if (unknown !== undefined) throw refuse(`${unknown} is not a feature or an option.`);
  if (features.length === 0) throw refuse("Name a feature.");
  const isLong = args.includes("--long");
  const resume = args.filter((arg) => arg === "--resume");
  if (resume.length > 0 && !isLong) throw refuse("--resume needs --long.");

  const { unit, onEngine } = buildPatterns(features);
  // Some unit tests need the Pulumi CLI or Docker Compose.
  const scripts = [["setup"], ["typecheck"], ["test:unit", unit]];
  if (hasShortTests(features)) scripts.push(["test:e2e", onEngine]);
  // Some unit tests try more cases in a long run.
  if (isLong) scripts.push(["test:long", unit, onEngine, ...resume]);
  return scripts;
}

runCommand(async () => {
  const args = process.argv.slice(2);
  if (args.includes("--help")) return console.log(formatUsage());
  const scripts = planScripts(args);
  // What this machine lacks is no fault of the change. counts.mjs names the tests that are left out.
  const env = { MAY_SKIP: Object.keys(NEEDS).join(), ...process.env };
  for (const [script, ...selection] of scripts) {
    console.log(`→ ${script}`);
    const command = ["run", "--silent", script, "--", ...selection];
    const { status } = spawnSync("npm", command, { env, stdio: "inherit" });
    if (status !== 0) throw new Error(`✗ ${script} failed`);
  }
  const minutes = (process.uptime() / 60).toFixed(1);
  console.log(`\n✓ ${scripts.map(([script]) => script).join(", ")} passed in ${minutes} min`);
});
