/** Previews one version of the project on top of another, for each stack. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { Interruption } from "../../lib/engine/spawnAsync";
import { runPulumi } from "../stack/runPulumi";
import { completeCompose } from "./composeFiles";
import { listLockFiles, providePackages, usePlugins, type Copy } from "./copy";
import { readEvents, readPreviewFacts } from "./events";
import {
  checkOut,
  findProjectPrefix,
  isBehind,
  listDifferentFiles,
  listStackFiles,
  resolveVersion,
} from "./git";
import type { ChangedFile, GitVersion } from "./git";
import { listMountNotes } from "./mounts";
import { withoutEffects, type Review, type StackReview } from "./result";
import { takeSettings } from "./settings";
import { ForeignResourceError, simulateDeployment, type PulumiRunner } from "./simulate";
import { planStacks, type PlannedStack } from "./stacks";

export interface ReviewRequest {
  base: string;
  /** By default the working tree. */
  head?: string;
  /** By default all stacks. */
  stacks?: string[];
}

/** What a stack's base leaves for the preview of its head. */
interface DeployedBase {
  /** See ReviewSettings. */
  unknown: Record<string, string>;
  /** The warnings that are not due to the change. */
  warnings: string[];
}

/**
 * Creates a temporary state in which the base is deployed, and previews the head on it. The plugins run in dry-run mode
 * and create nothing, so a running site may use the same names and ports.
 *
 * @throws Error if there is no such commit or stack. The error of one stack is part of the result.
 */
export async function previewOnBase(
  request: ReviewRequest,
  log: (line: string) => void,
): Promise<Review> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "lab-review-")));
  try {
    const base = resolveVersion(request.base, folder);
    const head = resolveVersion(request.head, folder);
    const changed = listDifferentFiles(base, head);
    const prefix = findProjectPrefix();
    const planned = planStacks({
      base: listStackFiles(base),
      head: listStackFiles(head),
      requested: request.stacks,
      changed: changed.map(({ path }) => relative(prefix, path)),
    });
    const workspace = new Workspace(folder, changed, log);
    const previewed = planned.filter(({ kind }) => kind === "existing" || kind === "new");
    const reviews = await workspace.previewStacks(previewed, base, head);
    const stacks = planned.map(
      (stack) => reviews.get(stack.name) ?? { ...stack, notes: [], unexamined: [] },
    );
    return { base, head, isBehind: isBehind(head, base), stacks };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The temporary folder of a review, with the state and with one version at a time. */
class Workspace {
  /** Names of the stacks that the state has. */
  private readonly created = new Set<string>();

  constructor(
    private readonly folder: string,
    private readonly changed: ChangedFile[],
    private readonly log: (line: string) => void,
  ) {}

  async previewStacks(stacks: PlannedStack[], base: GitVersion, head: GitVersion) {
    const existing = stacks.filter(({ kind }) => kind === "existing");
    const bases = await this.attemptEach(existing, base, ({ name }, copy) =>
      this.deploy(name, copy),
    );
    // The head can be the repair of a broken base, so it gets its preview even then.
    const remaining = stacks.filter(
      ({ name }) => !(bases.errors.get(name)?.cause instanceof ForeignResourceError),
    );
    const heads = await this.attemptEach(remaining, head, (stack, copy) =>
      this.preview(stack, copy, bases.results.get(stack.name)),
    );

    const reviews = new Map<string, StackReview>();
    for (const stack of stacks) {
      const { name } = stack;
      const review = heads.results.get(name);
      const baseError = bases.errors.get(name)?.message;
      const error = heads.errors.get(name)?.message ?? baseError;
      if (!review) reviews.set(name, { ...stack, notes: [], unexamined: [], error });
      else reviews.set(name, baseError ? withoutEffects(review, baseError) : review);
    }
    return reviews;
  }

  /** Does the work for each stack in a copy of the version. @returns the results and the errors, by stack name */
  private async attemptEach<T>(
    stacks: PlannedStack[],
    version: GitVersion,
    work: (stack: PlannedStack, copy: Copy) => Promise<T>,
  ) {
    const results = new Map<string, T>();
    const errors = new Map<string, Error>();
    let copy: Promise<Copy> | undefined;
    for (const stack of stacks) {
      const subject = `stack ${stack.name} of ${version.name}`;
      this.log(`reading ${subject}`);
      try {
        copy ??= this.open(version);
        results.set(stack.name, await work(stack, await copy));
      } catch (cause) {
        if (cause instanceof Interruption) throw cause;
        errors.set(stack.name, new Error(`${subject}: ${(cause as Error).message}`, { cause }));
      }
    }
    return { results, errors };
  }

  private async open(version: GitVersion): Promise<Copy> {
    const root = checkOut(version, this.folder);
    const copy = { root, cwd: join(root, findProjectPrefix(), "."), suppliedFiles: [] };
    const lockFiles = listLockFiles();
    const haveSamePackages = !this.changed.some(({ path }) => lockFiles.includes(path));
    await providePackages(copy, haveSamePackages);
    if (!usePlugins(copy)) {
      this.log(`${version.name} is so old that its names and ports must be free here`);
    }
    return copy;
  }

  /** Gives a stack the settings of the version in the copy. */
  private async configure(stack: string, copy: Copy) {
    const { app, unknown, values } = takeSettings(stack, copy);
    const changed = this.changed.map(({ path }) => path);
    const compose = completeCompose(app, copy, changed);
    const pulumi = this.connect(stack, copy);
    if (!this.created.has(stack)) await pulumi("stack", "init", "--no-select");
    this.created.add(stack);
    await pulumi("config", "set-all", "--json", JSON.stringify(values));
    return { model: compose.model, pulumi, unknown: { ...unknown, ...compose.unknown } };
  }

  private connect(stack: string, { cwd }: Copy): PulumiRunner {
    const variables = {
      SCALING_LAB_PRETEND: "true",
      PULUMI_BACKEND_URL: `file://${this.folder}`,
      // An empty passphrase is enough, because the state is removed afterwards.
      PULUMI_CONFIG_PASSPHRASE: "",
      PULUMI_CONFIG_PASSPHRASE_FILE: undefined,
      // Enables the CLI's `--event-log` option.
      PULUMI_DEBUG_COMMANDS: "true",
    };
    const options = [`--stack=${stack}`, "--non-interactive", "--color", "never"];
    return (...words) => runPulumi([...words, ...options], { cwd, variables });
  }

  private async deploy(stack: string, copy: Copy): Promise<DeployedBase> {
    const { pulumi, unknown } = await this.configure(stack, copy);
    const events = await simulateDeployment(pulumi, join(this.folder, `${stack}.base`));
    return { unknown, warnings: readPreviewFacts(events).warnings };
  }

  private async preview(stack: PlannedStack, copy: Copy, base?: DeployedBase) {
    const { model, pulumi, unknown } = await this.configure(stack.name, copy);
    const file = join(this.folder, `${stack.name}.head`);
    const text = await pulumi("preview", "--diff", "--suppress-progress", "--event-log", file);
    const events = readEvents(file);
    const facts = readPreviewFacts(events);
    const withoutCopy = (line: string) =>
      line.replaceAll(copy.cwd, ".").replaceAll(copy.root, relative(copy.cwd, copy.root));

    for (const { path, isSubmodule } of this.changed) {
      if (isSubmodule) unknown[`the submodule ${path}`] = "changed";
    }
    const before = base?.unknown ?? {};
    const unexamined = Object.keys({ ...before, ...unknown }).map((name) => {
      return { name, hasChanged: (before[name] ?? "") !== (unknown[name] ?? "") };
    });
    const preview = {
      ...facts,
      summary: facts.summary.map(withoutCopy),
      warnings: facts.warnings.filter((line) => !base?.warnings.includes(line)).map(withoutCopy),
      text: withoutCopy(text),
    };
    const notes = model
      ? listMountNotes(model, events, { root: copy.root, changed: this.changed, stack: stack.name })
      : [];
    return { ...stack, preview, notes, unexamined } satisfies StackReview;
  }
}
