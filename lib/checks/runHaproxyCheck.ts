/** Runs `haproxy -c` in the running balancer, on a haproxy.cfg and on files that only the update will give it. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { pack } from "tar-stream";
import { connectDocker } from "../engine/connect";
import { ignoreStopped } from "../engine/errors";
import { runInContainer, type ExecResult } from "../engine/exec";
import { renderUsers } from "../haproxy/render";
import { matchPath, type BalancerFiles } from "./balancerFiles";

/** Unpacks its input into the temporary folder $1. Exit code 1 is left to HAProxy. */
const SCRIPT = `mkdir -m 700 "$1" || exit 2
trap 'rm -r "$1"' EXIT
tar --extract --touch --directory "$1" || exit 2
haproxy -c -f /dev/stdin <"$1/haproxy.cfg"`;

type Files = Pick<BalancerFiles, "changed" | "current">;

/** Makes a haproxy.cfg name the copies of its files, which are in this folder. The line numbers stay. */
function adaptConfig(text: string, { changed, current }: Files, copies: string): string {
  let adapted = text.replace(/(?<=lua-prepend-path\s+["']?)\/[^\s"']+/g, `${copies}$&;$&`);
  // A removed file has no copy, so HAProxy misses it.
  for (const path of [...current.map((file) => file.path), ...changed]) {
    adapted = adapted.replace(matchPath(path), `${copies}$&`);
  }
  // The balancer receives the certificate and the outage page only during the update.
  const notYetThere = new RegExp(` (ssl crt(?! ${copies})|file /var/lib/configurator).*`, "g");
  return `${adapted.replace(notYetThere, "")}\n${renderUsers()}`;
}

async function checkWithCopies(balancer: string, text: string, files: Files) {
  // The name is short, because Lua truncates a long path in its messages.
  const folder = `/tmp/${randomBytes(4).toString("hex")}`;
  const copies = `${folder}/rootfs`;
  const archive = pack();
  archive.entry({ name: "haproxy.cfg" }, adaptConfig(text, files, copies));
  for (const { path, source } of files.current) {
    archive.entry({ name: `rootfs${path}`, mode: 0o700 }, readFileSync(source));
  }
  archive.finalize();

  const container = connectDocker().getContainer(balancer);
  const command = ["sh", "-c", SCRIPT, "sh", folder];
  const options = { user: "haproxy", stdin: await buffer(archive) };
  const result = await runInContainer(container, command, options).catch(ignoreStopped);
  if (!result) return undefined;
  // A script can open another file by its real path.
  const missesCopy = files.changed.some((path) => matchPath(path).test(result.stderr));
  return { ...result, stderr: result.stderr.replaceAll(copies, ""), missesCopy };
}

/**
 * @returns undefined if the balancer has stopped in the meantime. `isUncertain` marks an error that only the copies
 *   cause, and that the new image may not have.
 */
export async function runHaproxyCheck(
  balancer: string,
  text: string,
  files: BalancerFiles,
): Promise<(ExecResult & { isUncertain?: boolean }) | undefined> {
  const result = await checkWithCopies(balancer, text, files);
  if (result?.exitCode !== 1) return result;
  const areDeployed = files.changed.length === 0;
  if (!(areDeployed || files.dependOnBuild || result.missesCopy)) return result;
  const asDeployed = await checkWithCopies(balancer, text, { changed: [], current: [] });
  if (asDeployed?.exitCode !== 0) return result;
  return areDeployed ? asDeployed : { ...result, isUncertain: true };
}
