/**
 * Chooses the Docker provider for a Pulumi command, and prints the shell commands that start it. A stack that the
 * fallback has created stays with the fallback. Any other stack gets the official provider, if that is installed or can
 * be downloaded.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FALLBACK_REASON, findStateWriter } from "../../lib/plan/dockerProvider";
import { readLocalState } from "./localState";
import {
  buildEngineEnv,
  downloadOfficialProvider,
  findOfficialProvider,
} from "../setup/officialProvider";

const FALLBACK = join(__dirname, "../../plugins/docker/pulumi-resource-docker");

interface ProviderCommand {
  file: string;
  env?: Record<string, string>;
}

/** @param command the command line of the Pulumi CLI */
async function choose(command: string[]): Promise<ProviderCommand> {
  if (findStateWriter(readLocalState(command)) === "fallback") return { file: FALLBACK };
  const cli = /^\/.*pulumi$/.test(command[0]) ? command[0] : "pulumi";
  const file = findOfficialProvider() ?? (await downloadOfficialProvider(cli));
  if (file) return { file, env: buildEngineEnv() };
  const reason = "the official Docker provider is not installed and could not be downloaded";
  return { file: FALLBACK, env: { [FALLBACK_REASON]: reason } };
}

const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

/** The command line of a process. macOS has no /proc, and a small Linux container no `ps`. */
function readCommand(pid: string): string[] {
  const file = `/proc/${pid}/cmdline`;
  if (existsSync(file)) return readFileSync(file, "utf8").split("\0");
  return execFileSync("ps", ["-o", "args=", "-p", pid], { encoding: "utf8" }).trim().split(" ");
}

async function printStart(pulumiPid: string): Promise<void> {
  const { file, env = {} } = await choose(readCommand(pulumiPid));
  for (const [name, value] of Object.entries(env)) console.log(`export ${name}=${quote(value)}`);
  console.log(`exec ${quote(file)} "$@"`);
}

printStart(process.argv[2]).catch(({ message }: Error) => {
  console.error(message);
  process.exitCode = 1;
});
