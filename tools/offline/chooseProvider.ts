/**
 * Chooses the Docker provider for a Pulumi command, and becomes that provider. A stack that the
 * fallback has created stays with the fallback. Any other stack gets the official provider, if that is installed or can
 * be downloaded, and can build images on this engine.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { connectDocker } from "../../lib/engine/connect";
import { reportedElsewhere } from "../../lib/engine/errors";
import { hasContainerdStore } from "../../lib/engine/imageStore";
import { runPlugin } from "../../lib/provider/pluginServer";
import { findStateWriter } from "../../lib/state/dockerProvider";
import { defineFallbackProvider } from "./docker-provider/main";
import { readLocalState } from "./localState";
import {
  buildEngineEnv,
  downloadOfficialProvider,
  findOfficialProvider,
} from "../setup/officialProvider";

/** @param command the command line of the Pulumi CLI */
async function startProvider(command: string[]): Promise<void> {
  const writer = findStateWriter(readLocalState(command));
  if (writer === "fallback") return fallBack();
  const cli = /^\/.*pulumi$/.test(command[0]) ? command[0] : "pulumi";
  const file = findOfficialProvider() ?? (await downloadOfficialProvider(cli));
  if (!file) {
    return fallBack("the official Docker provider is not installed and could not be downloaded");
  }
  // If the engine does not respond, the program's checks report that.
  if (writer === undefined && (await canBuildWithOfficial().catch(reportedElsewhere)) === false) {
    return fallBack(
      "with the containerd image store, the official Docker provider needs Docker 28.3 or newer",
    );
  }
  process.execve!(file, [file, ...process.argv.slice(2)], { ...process.env, ...buildEngineEnv() });
}

const fallBack = (reason?: string) => runPlugin(defineFallbackProvider(reason));

/** On other engines, its builds end with "failed to read downloaded context". */
async function canBuildWithOfficial(): Promise<boolean> {
  const { Version } = await connectDocker().version();
  const [major, minor] = Version.split(".").map(Number);
  if (major > 28 || (major === 28 && minor >= 3)) return true;
  return !(await hasContainerdStore());
}

/** The command line of a process. macOS has no /proc, and a small Linux container no `ps`. */
function readCommand(pid: number): string[] {
  const file = `/proc/${pid}/cmdline`;
  if (existsSync(file)) return readFileSync(file, "utf8").split("\0");
  return execFileSync("ps", ["-o", "args=", "-p", String(pid)], { encoding: "utf8" })
    .trim()
    .split(" ");
}

startProvider(readCommand(process.ppid)).catch(({ message }: Error) => {
  console.error(message);
  process.exitCode = 1;
});
