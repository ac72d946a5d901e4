/**
 * Finds the mounted files that have changed since their container started. Git and most editors replace a file, and a
 * container that mounts this single file keeps the old one.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync, type Stats } from "node:fs";
import { join, relative } from "node:path";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { ifAccessible, ignoreStopped } from "../../lib/engine/errors";
import { runInContainer } from "../../lib/engine/exec";
import { listBindMounts, listWritableMounts } from "../../lib/engine/mounts";
import { isReviewDryRun } from "../../lib/engine/pretend";
import { findServer } from "../../lib/engine/server";
import { readUnattended } from "../../lib/pulumi/unattended";
import { suffixOf } from "../../lib/settings/nodeName";
import { asOriginal } from "../../lib/pulumi/asOriginal";
import { formatList } from "../../lib/text/formatList";
import { listNodes } from "../compose/anonymousVolumes";
import type { ComposeApp } from "../compose/app";
import { listContainers, nodeOf, serviceOf } from "../compose/containers";
import { listMounts } from "./mounts";

/** A larger file is not copied out of its container for a comparison. */
const MAX_COMPARED_BYTES = 2 ** 20;

interface ChangedFiles {
  /** The mounts of which the container has the old content. */
  replaced: string[];
  /** The files that the container sees, but that its program may have read only at its start. */
  edited: string[];
}

export const commandToRestart = (service: string, stack: string): string =>
  `npx scaling-lab restart ${service} --stack ${stack}`;

export const isWithin = (path: string, folder: string): boolean =>
  `${path}/`.startsWith(join(folder, "/"));

export async function listMountedFileWarnings(
  compose: ComposeApp,
  stack: string,
  isPreview: boolean,
) {
  // With a remote engine, the files are on another machine.
  if (isReviewDryRun || readUnattended() || listMounts({ compose }).length === 0 || findServer()) {
    return [];
  }
  const { folder } = asOriginal({ folder: compose.folder });
  const project = compose.model.name;
  const all = [...(await listContainers(project)), ...(await listNodes(project))];
  const running = all.filter(({ State }) => State === "running");
  const listUserFiles = createUserFileLister(folder, all.flatMap(listWritableMounts));
  const format = (paths: string[]) =>
    formatList(paths.map((path) => relative(folder, path) || "."));
  const condition = isPreview ? "unless this update replaces the container, " : "";

  /** The containers' names by the rest of their message. All nodes of a service have the same one. */
  const messages = new Map<string, string[]>();
  for (const container of running) {
    const node = nodeOf(container, project);
    const service = node
      ? suffixOf(node).slice(1) || compose.service
      : serviceOf(container, project);
    if (!service) continue;
    const name = nameOf(container);
    const add = (text: string) => messages.set(text, [...(messages.get(text) ?? []), name]);
    const action = node ? "run" : "restart it, which interrupts this service";
    const remedy = `${action}: ${commandToRestart(service, stack)}`;
    // A container that has stopped meanwhile gets the current files when it starts.
    const { edited = [], replaced = [] } =
      (await findChanged(container, listUserFiles).catch(ignoreStopped)) ?? {};
    if (replaced.length > 0) {
      add(`the old content of ${format(replaced)} is still mounted; ${condition}${remedy}`);
    }
    if (edited.length > 0) {
      add(
        `${format(edited)} changed after the start; if the program does not reload its files, ${remedy}`,
      );
    }
  }
  return [...messages].map(([text, names]) => `${formatList(names.sort())}: ${text}`);
}

async function findChanged(
  listed: Docker.ContainerInfo,
  listUserFiles: (source: string) => string[],
): Promise<ChangedFiles> {
  const changed: ChangedFiles = { replaced: [], edited: [] };
  const mounts = listBindMounts(listed);
  if (mounts.length === 0) return changed;
  const container = connectDocker().getContainer(listed.Id);
  const started = Date.parse((await container.inspect()).State.StartedAt);
  for (const { source, target } of mounts) {
    const stats = ifAccessible(() => statSync(source));
    if (!stats?.isFile() && !stats?.isDirectory()) continue;
    const isCreatedSince = stats.birthtimeMs > started;
    const isComparable =
      stats.isFile() && stats.ctimeMs > started && stats.size <= MAX_COMPARED_BYTES;
    const differs = isComparable ? await compareFile(container, source, target, stats) : undefined;
    if (differs ?? isCreatedSince) {
      changed.replaced.push(source);
    } else if (!isCreatedSince) {
      const isEdited = (path: string) =>
        (ifAccessible(() => statSync(path).mtimeMs) ?? 0) > started;
      changed.edited.push(...listUserFiles(source).filter(isEdited));
    }
  }
  return changed;
}

/**
 * `docker cp` would not do, because it mounts the file again.
 *
 * @returns whether the container has other content; undefined if that is unknown, as in an image without `cat`
 */
async function compareFile(
  container: Docker.Container,
  source: string,
  target: string,
  { ctimeMs }: Stats,
) {
  const { exitCode, stdout } = await runInContainer(container, ["cat", target]);
  const text = ifAccessible(() => readFileSync(source, "utf8"));
  const isBeingWritten = ifAccessible(() => statSync(source).ctimeMs) !== ctimeMs;
  return exitCode !== 0 || text === undefined || isBeingWritten ? undefined : stdout !== text;
}

/**
 * Tells the user's files from those that the application writes. They are tracked by git, or mounted on their own. If a
 * container can write to them, they must also have their committed content.
 *
 * @param writable the paths to which containers can write
 */
function createUserFileLister(folder: string, writable: string[]) {
  const listInGit = (option: string) => {
    const args = ["ls-files", "-z", option, ":/"];
    // Without git or a repository, there is no output.
    const { stdout } = spawnSync("git", args, {
      cwd: folder,
      encoding: "utf8",
      maxBuffer: 2 ** 28,
    });
    return (stdout ?? "")
      .split("\0")
      .filter(Boolean)
      .map((path) => join(folder, path));
  };
  const isReadOnly = (path: string) => !writable.some((mount) => isWithin(path, mount));
  const modified = new Set(listInGit("--modified"));
  const tracked = listInGit("--cached").filter((path) => !modified.has(path) || isReadOnly(path));
  return (source: string): string[] => {
    // A mount such as `/` or `/home` is not there for the project's files.
    if (source !== folder && isWithin(folder, source) && !existsSync(join(source, ".git")))
      return [];
    const isOwnFile = isWithin(source, folder) && isReadOnly(source) && statSync(source).isFile();
    return isOwnFile ? [source] : tracked.filter((path) => isWithin(path, source));
  };
}
