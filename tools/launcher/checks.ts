/** Stops the commands that Pulumi would accept although they do harm, or refuse without saying what helps. */
import { spawnSync } from "node:child_process";
import { basename, dirname } from "node:path";
import { findExposedState } from "../../lib/settings/exposedState";
import { explainUnmovedState } from "../../lib/state/localStack";
import { hasPassphrase, project, usesKeyService } from "../setup/paths";
import type { Backend } from "./backend";
import type { CommandLine } from "./commandLine";
import { formatInstallCommand, OFFLINE_CLI_FOLDER } from "./findCli";
import type { Cli } from "./runCli";

export function refusePublicSecret(
  { command, isSecret, stack }: CommandLine,
  { url }: Backend,
): void {
  if (command !== "config" || !isSecret) return;
  // Pulumi Cloud encrypts secrets itself.
  if (hasPassphrase() || usesKeyService(stack) || url.startsWith("http")) return;
  throw new Error(
    "a secret needs a passphrase, because git tracks the file of the stack; create one with: npx scaling-lab passphrase",
  );
}

/** An import runs no program, which is what refuses an update of such a stack. */
export function refuseExposingImport(
  { action, command, isInProject, stack }: CommandLine,
  { env }: Cli,
): void {
  if (command !== "stack" || action !== "import" || !isInProject) return;
  const [problem] = findExposedState(stack, project, env);
  if (problem) throw new Error(problem);
}

export function noteIgnoredLogin({ action, command }: CommandLine, { url }: Backend): void {
  if (command !== "login" || !action?.includes("://") || action === url) return;
  console.error(
    `note: this project has its state in ${url}. To change this, write the other address into ` +
      `Pulumi.yaml: backend: { url: "${action}" }`,
  );
}

export function refuseCloudWithFallback(
  { args, command, stack }: CommandLine,
  { url }: Backend,
  cli: Cli,
): void {
  const namesKeyService = command === "stack" && /(kms|vault):\/\//.test(args.join(" "));
  const needsCloud = !/^(file|https?):/.test(url) || usesKeyService(stack) || namesKeyService;
  if (!needsCloud || dirname(cli.path) !== OFFLINE_CLI_FOLDER) return;
  throw new Error(
    "the Pulumi CLI on this machine supports neither cloud backends nor cloud secrets providers. " +
      `Install the official one:\n  ${formatInstallCommand()}`,
  );
}

/** After a change of the backend, Pulumi would only say that the stack does not exist, and offer to create an empty one. */
export function refuseUnmovedStack(
  line: CommandLine,
  { isLocal }: Backend,
  { env, path }: Cli,
): void {
  if (!line.runsProgram || isLocal) return;
  // The organization differs between backends.
  const stack = basename(line.stack);
  const unmoved = explainUnmovedState(project, stack);
  if (!unmoved) return;
  const { status, stdout } = spawnSync(path, ["stack", "ls", "--json"], { encoding: "utf8", env });
  // The command itself reports a backend that does not respond.
  if (status !== 0) return;
  const names = (JSON.parse(stdout) as { name: string }[]).map(({ name }) => basename(name));
  if (!names.includes(stack)) throw new Error(unmoved);
}
