/** The files that a Docker build consists of. */
import { createHash } from "node:crypto";
import {
  closeSync,
  existsSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  type Stats,
} from "node:fs";
import { isAbsolute, join, relative } from "node:path";
import { keyOfContext, readIgnored, type BuildFiles, type Ignored } from "./dockerignore";
import { ifAccessible } from "./errors";

export interface Entry {
  /** Path inside the build context. */
  path: string;
  /** Path on disk. */
  source: string;
  stats: Stats;
}

/** All files that Docker does not ignore, sorted bytewise by name. */
export function* listEntries(
  files: BuildFiles,
  folder = "",
  ignored = readIgnored(files),
): Generator<Entry> {
  const names = readdirSync(join(files.folder, folder)).map((name) => Buffer.from(name));
  for (const name of names.sort((a, b) => Buffer.compare(a, b))) {
    const path = join(folder, name.toString());
    const isIgnored = ignored.has(path);
    if (isIgnored && !ignored.hasExceptions(path)) continue;
    const source = join(files.folder, path);
    const stats = lstatSync(source, { throwIfNoEntry: false });
    // The file was deleted in the meantime, such as the temporary file of an editor.
    if (stats === undefined) continue;
    if (stats.isDirectory()) yield* listEntries(files, path, ignored);
    else if (!isIgnored) yield { path, source, stats };
  }
}

/** Type and permissions as Go writes them, such as `-rwxr-xr-x`. */
function formatMode(stats: Stats): string {
  const { mode } = stats;
  const flags = [
    stats.isSymbolicLink() && "L",
    mode & 0o4000 && "u",
    mode & 0o2000 && "g",
    mode & 0o1000 && "t",
  ].filter(Boolean);
  const permissions = [..."rwxrwxrwx"].map((letter, i) => (mode & (0o400 >> i) ? letter : "-"));
  return (flags.join("") || "-") + permissions.join("");
}

/** Digests build contexts. It reads each file only once, however many builds share it, so it misses later edits. */
export class ContextReader {
  private readonly contexts = new Map<string, Buffer>();
  private readonly contents = new Map<string, Buffer>();

  /**
   * Computes the same digest as the official provider, so that switching providers does not rebuild the images. The
   * exception is a context with a dangling link; see {@link digestIfLinkDangles}.
   */
  digest(files: BuildFiles, ignored = readIgnored(files)): string {
    const dockerfile = formatRecord("Dockerfile----------", digestFile(files.dockerfile));
    const context = this.contexts.getOrInsertComputed(keyOfContext(files, ignored), () =>
      Buffer.concat(Array.from(listEntries(files, "", ignored), (entry) => this.read(entry))),
    );
    return createHash("sha256").update(dockerfile).update(context).digest("hex");
  }

  private read({ path, source, stats }: Entry): Buffer {
    const content = stats.isFile()
      ? this.contents.getOrInsertComputed(source, digestFile)
      : digestText(stats.isSymbolicLink() ? followLink(source) : "");
    return formatRecord(path + formatMode(stats), content);
  }
}

const formatRecord = (name: string, content: Buffer) =>
  Buffer.concat([Buffer.from(name), content, Buffer.of(0)]);

/** The digest of one build context, as it is now. */
export const digestFiles = (files: BuildFiles, ignored?: Ignored): string =>
  new ContextReader().digest(files, ignored);

/**
 * At a dangling symbolic link, the official provider's digest skips the rest of the link's folder, so it misses edits.
 *
 * @returns the digest of all files; undefined if the provider's own digest covers them
 */
export function digestIfLinkDangles(files: BuildFiles): string | undefined {
  // The provider reports a file that a build cannot read.
  return ifAccessible(() => (hasDanglingLink(files) ? digestFiles(files) : undefined));
}

/** Unlike {@link listEntries}, this examines no regular files, which takes seconds in a large context. */
function hasDanglingLink(files: BuildFiles, folder = "", ignored = readIgnored(files)): boolean {
  return readdirSync(join(files.folder, folder), { withFileTypes: true }).some((entry) => {
    if (entry.isFile()) return false;
    const path = join(folder, entry.name);
    const isIgnored = ignored.has(path);
    if (!entry.isDirectory()) return !isIgnored && !existsSync(join(files.folder, path));
    return (!isIgnored || ignored.hasExceptions(path)) && hasDanglingLink(files, path, ignored);
  });
}

const digestText = (text: string) => createHash("sha256").update(text).digest();

const buffer = Buffer.alloc(1024 * 1024);

/** Reads the file in chunks, because it may not fit in memory. */
export function digestFile(path: string): Buffer {
  const digest = createHash("sha256");
  const file = openSync(path, "r");
  try {
    let size = readSync(file, buffer);
    while (size > 0) {
      digest.update(buffer.subarray(0, size));
      size = readSync(file, buffer);
    }
  } finally {
    closeSync(file);
  }
  return digest.digest();
}

/** Resolves a symlink. For a dangling link, returns the target as written. */
function followLink(link: string): string {
  const target = readlinkSync(link);
  const file = ifAccessible(() => realpathSync(link));
  if (file === undefined) return target;
  return isAbsolute(link) || isAbsolute(target) ? file : relative("", file);
}
