/** Says why a node has crashed, with the command that helps if the cause is a known one. */
import { basename, resolve } from "node:path/posix";
import type Docker from "dockerode";
import { ignoreRefusal } from "../../../lib/engine/errors";
import { MEBIBYTE } from "../../../lib/engine/units";
import { formatSet } from "../../../lib/settings/hints";
import { suffixOf } from "../../../lib/settings/nodeName";
import { quoteForShell } from "../../../lib/text/quoteForShell";

/**
 * @param exit as s6 reports it: `exitcode 1` or `signal SIGKILL`
 * @returns a sentence without its subject
 */
export async function explainCrash(
  container: Docker.Container,
  node: string,
  exit: string,
): Promise<string> {
  if (/SIGKILL|exitcode 137/.test(exit)) {
    const { HostConfig } = await container.inspect();
    const limit = Math.round((HostConfig.Memory ?? 0) / MEBIBYTE);
    const command = formatSet(`nodeMemory${suffixOf(node)}`, 2 * limit);
    return limit
      ? `was killed, probably because it needs more than ${limit} MiB of memory; to allow more: ${command}`
      : "was killed";
  }
  const script = await findWindowsScript(container);
  if (!script) return `keeps crashing: ${exit}`;
  const hint = `to convert them: perl -pi -e 's/\\r$//' ${quoteForShell(basename(script))}`;
  return `keeps crashing, because ${script} has Windows line endings; ${hint}`;
}

/** Finds a startup script with Windows line endings, for which Linux seeks an interpreter whose name ends in `\r`. */
async function findWindowsScript(container: Docker.Container): Promise<string | undefined> {
  const { Args, Config, Path } = await container.inspect();
  const words = [Path, ...Args].flatMap((text) => text.split(/[\s;&|]+/).filter(Boolean));
  const folders = [Config.WorkingDir || "/", "/usr/local/bin"];
  const scripts = words.flatMap((word) => folders.map((folder) => resolve(folder, word)));
  for (const path of [...scripts, "/etc/s6/app/run"]) {
    const archive = await container.getArchive({ path }).catch(ignoreRefusal);
    for await (const part of archive ?? []) {
      // Skip the tar header, which has 512 bytes.
      if (/^#!.*\r\n/.test(String(part).slice(512))) return path;
      break;
    }
  }
  return undefined;
}
