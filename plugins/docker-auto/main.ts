/**
 * Chooses the Docker provider for a Pulumi command, and prints the shell commands that start it. A stack that the fallback has
 * created keeps it. Every other stack gets the official provider, unless that is neither installed nor can be downloaded.
 */
import { join } from "node:path";
import { FALLBACK_REASON, findStateWriter } from "../../lib/plan/dockerProvider";
import { readLocalState } from "./localState";
import { describeEngine, downloadOfficial, findOfficial } from "./official";

const FALLBACK = join(__dirname, "../docker/pulumi-resource-docker");

interface Start {
  file: string;
  env?: Record<string, string>;
}

/** @param pulumiPid the process of the Pulumi CLI */
function choose(pulumiPid: string): Start {
  if (findStateWriter(readLocalState(pulumiPid)) === "fallback") return { file: FALLBACK };
  const file = findOfficial() ?? downloadOfficial();
  if (file) return { file, env: describeEngine() };
  const reason = "the official Docker provider is not installed and could not be downloaded";
  return { file: FALLBACK, env: { [FALLBACK_REASON]: reason } };
}

const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

try {
  const { file, env = {} } = choose(process.argv[2]);
  for (const [name, value] of Object.entries(env)) console.log(`export ${name}=${quote(value)}`);
  console.log(`exec ${quote(file)} "$@"`);
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}
