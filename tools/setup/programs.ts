/** Finds and runs the external programs that the setup needs. */
import { spawnSync, type SpawnOptions } from "node:child_process";
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { cache, project } from "./paths";
import { progress } from "./progress";

const log = join(cache, "setup.log");

/** The path of a program on the PATH or in the sbin folders; undefined if it is in neither. */
export function findOnPath(name: string): string | undefined {
  const script = 'PATH="$PATH:/usr/local/sbin:/usr/sbin"; command -v "$1"';
  return (
    spawnSync("sh", ["-c", script, "sh", name], { encoding: "utf8" }).stdout.trim() || undefined
  );
}

/**
 * Runs a program. Its output goes to the setup log.
 *
 * @throws with the last lines of the output if the program fails
 */
export async function run(
  command: string[],
  options: Pick<SpawnOptions, "cwd" | "env"> = {},
): Promise<void> {
  mkdirSync(cache, { recursive: true });
  const onOutputLine = (line: string) => {
    appendFileSync(log, `${line}\n`);
    progress.show(line);
  };
  onOutputLine(`$ ${command.join(" ")}`);
  try {
    // Not detached, so that Ctrl-C also stops the program.
    await spawnAsync(command, { cwd: project, ...options, onOutputLine, detached: false });
  } catch (error) {
    const tail = (error as Error).message.split("\n").slice(-8).join("\n    ");
    const logHint = `The full output is in ${log}`;
    throw new Error(`${command[0]} failed. ${logHint}:\n    ${tail}`, { cause: error });
  }
}

/** The command as root: unchanged, with sudo, or undefined if neither is possible. */
export function asRoot(command: string[]): string[] | undefined {
  if (process.getuid?.() === 0) return command;
  const sudo = findOnPath("sudo");
  return sudo === undefined ? undefined : [sudo, ...command];
}

/** Lets sudo prompt for the password now, because the progress display would overwrite a later prompt. */
function promptForPassword(sudo: string): void {
  if (!sudo.endsWith("sudo") || !process.stdin.isTTY) return;
  if (spawnSync(sudo, ["-n", "true"]).status === 0) return;
  progress.pause(() => spawnSync(sudo, ["-v"], { stdio: "inherit" }));
}

/** Runs a program as root. */
export async function runAsRoot(command: string[]): Promise<void> {
  const rootCommand = asRoot(command);
  if (!rootCommand) throw new Error(`only root can run ${command.join(" ")}`);
  promptForPassword(rootCommand[0]);
  await run(rootCommand);
}

/** Installs Debian packages. Waits up to 5 minutes for another installation. */
export async function installPackages(...packages: string[]): Promise<void> {
  const apt = ["env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-q", "-y"];
  const options = ["-o", "DPkg::Lock::Timeout=300"];
  await runAsRoot([...apt, ...options, "update"]);
  await runAsRoot([...apt, ...options, "install", "--no-install-recommends", ...packages]);
}
