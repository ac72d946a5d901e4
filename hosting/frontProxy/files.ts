/** The files that a project copies or mounts into the container of a proxy. Only the files that a reader asks for are read. */
import { readdirSync, statSync } from "node:fs";
import { posix, relative, resolve } from "node:path";
import { ifAccessible } from "../../lib/engine/errors";
import { isStray } from "../../lib/engine/strayFiles";
import { EncodingError, readText } from "../../lib/text/readText";
import type { ComposeModel, Service } from "../compose/model";
import { listInstructions } from "./dockerfile";

/** docs/security.md states these limits. A file counts each time it is included. */
export const READ_LIMITS = { kilobytes: 256, entries: 5000, includeDepth: 10, blockDepth: 20 };

/** A statement, a flag or a label, and where the project has it. */
export interface ProxyLine {
  place: string;
  text: string;
}

export interface ProxyFile extends ProxyLine {
  /** Path in the container. */
  path: string;
}

/** The configuration of a proxy cannot be read. The message says why, and contains no secrets. */
export class Unreadable extends Error {
  constructor(
    readonly place: string,
    reason: string,
  ) {
    super(reason);
  }
}

/** A misread file would seem to have no rules. */
function readSource(source: string, place: string): string | undefined {
  try {
    return ifAccessible(() => readText(source));
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    throw new Unreadable(place, "it has NUL characters, so save it as UTF-8");
  }
}

/** A file or a folder. Without `source` and `content`, the project does not have it, as for a named volume. */
interface Entry {
  place: string;
  /** Path on the host. */
  source?: string;
  content?: string;
}

export class ProxyFiles {
  /** The paths in the container at which the project copies or mounts something. */
  readonly targets: string[] = [];
  private readonly entries = new Map<string, Entry>();
  private readonly pathsRead = new Set<string>();
  private visited = 0;
  private bytesRead = 0;

  /** @param folders matches the paths of the folders that can hold configuration; no other folder is opened */
  constructor(
    model: ComposeModel,
    name: string,
    private readonly folders: RegExp,
  ) {
    const service = model.services[name];
    this.addCopied(service);
    const mounts = new Map<string, Entry>();
    for (const { source = "", target, type } of service.volumes ?? []) {
      mounts.set(target, type === "bind" ? toEntry(source) : { place: source || name });
    }
    for (const { source, target = `/${source}` } of service.configs ?? []) {
      const { content, file } = model.configs![source];
      mounts.set(target, file ? toEntry(file) : { place: source, content });
    }
    // Like Docker, mount a folder before the paths in it.
    for (const target of [...mounts.keys()].sort()) this.mount(target, mounts.get(target)!);
  }

  /** The matching paths. These can also be folders whose files are not known. */
  list(pattern: RegExp): string[] {
    return [...this.entries.keys()].filter((path) => pattern.test(path)).sort();
  }

  /** The paths that match an absolute pattern with `*`. */
  glob(pattern: string): string[] {
    const escaped = pattern.replace(/[^\w/*]/g, "\\$&").replace(/\*+/g, "[^/]*");
    return this.list(new RegExp(`^${escaped}$`));
  }

  /** @throws Unreadable */
  read(path: string): ProxyFile {
    const { content, place, source } = this.entries.get(path)!;
    const stats = source === undefined ? undefined : ifAccessible(() => statSync(source));
    // Empty files count too, so that the number of includes has a limit.
    this.bytesRead += Math.max(content?.length ?? stats?.size ?? 0, 256);
    if (this.bytesRead > READ_LIMITS.kilobytes * 1024) {
      throw new Unreadable(place, `it is larger than ${READ_LIMITS.kilobytes} kB`);
    }
    const text = stats?.isFile() ? readSource(source!, place) : content;
    if (text === undefined) throw new Unreadable(place, "this is no readable file of the project");
    this.pathsRead.add(path);
    return { path, place, text };
  }

  /** Gives a file a second path, as a symbolic link of the image does. */
  link(path: string, target: string): void {
    const entry = this.entries.get(target);
    if (entry) this.entries.set(path, entry);
  }

  /** Whether a reader has read this file, or the template from which the container creates it. */
  hasRead(path: string): boolean {
    return this.pathsRead.has(path) || this.pathsRead.has(`${path}.template`);
  }

  private addCopied(service: Service): void {
    let workdir = "/";
    for (const { args, copiesFrom, name, place, words } of listInstructions(service)) {
      if (name === "WORKDIR") workdir = posix.resolve(workdir, args);
      if (name !== "COPY" && name !== "ADD") continue;
      const target = words.at(-1) ?? "";
      const path = posix.resolve(workdir, target);
      for (const word of words.slice(0, -1)) {
        const source = resolve(service.build!.context, `./${word}`);
        const entry = copiesFrom.length > 0 ? { place } : toEntry(source);
        // Docker copies a file into the target if the image has a folder there.
        const isIntoFolder =
          /(\/|^\.|\.d|\/(nginx|caddy|templates|sites-(available|enabled)))$/.test(target);
        const isInside = isIntoFolder && !isFolder(entry);
        this.targets.push(isInside ? posix.join(path, posix.basename(word)) : path);
        this.add(this.targets.at(-1)!, entry);
      }
    }
  }

  /** A mount hides what the image has at its path. */
  private mount(target: string, entry: Entry): void {
    const path = posix.resolve("/", target);
    for (const known of this.entries.keys()) {
      if (`${known}/`.startsWith(`${path}/`)) this.entries.delete(known);
    }
    this.targets.push(path);
    this.add(path, entry);
  }

  private add(path: string, entry: Entry): void {
    if (++this.visited > READ_LIMITS.entries) {
      throw new Unreadable(entry.place, `its folders have more than ${READ_LIMITS.entries} files`);
    }
    const isOpened = this.folders.test(path) && isFolder(entry);
    const names = isOpened ? ifAccessible(() => readdirSync(entry.source!)) : undefined;
    if (!names) this.entries.set(path, entry);
    for (const name of names ?? []) {
      if (!isStray(name)) this.add(posix.join(path, name), toEntry(resolve(entry.source!, name)));
    }
  }
}

const toEntry = (source: string): Entry => ({ place: relative("", source), source });

const isFolder = ({ source }: Entry) =>
  source !== undefined && ifAccessible(() => statSync(source).isDirectory()) === true;
