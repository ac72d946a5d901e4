/** Applies a haproxy.cfg to the running HAProxy. */
import { rename } from "node:fs/promises";
import { needsReload } from "../../../lib/haproxy/needsReload";
import { isNodeServer } from "./extraServers";
import { readFileIfExists, writeFileAtomically, writeCandidate } from "./files";
import { checkWithHaproxy, readWorker, reload, type Worker } from "./haproxyProcess";
import { paths } from "./paths";
import type { ApplyMethod } from "../../../lib/haproxy/protocol/watch";
import { canChangeServers, changeServers, hasServers, parseServerLines } from "./servers";

/** Everything on which {@link decideApply} depends. */
export interface ApplyState {
  /** The desired haproxy.cfg. */
  text: string;
  /** Whether to overwrite haproxy.cfg if a manual edit is the only difference. If not, a refresh can show the edit. */
  isRepair: boolean;
  /** The file on disk. */
  live?: string;
  worker?: Worker;
  /** The configuration that the worker runs on; undefined if unknown. */
  running?: string;
}

/** `servers` uses the Runtime API, and `file` writes a new file and reloads HAProxy. */
export type Action = "none" | "servers" | "file";

export function decideApply({ text, isRepair, live, worker, running }: ApplyState): Action {
  // Without a worker, s6 is about to start one on the file.
  if (worker === undefined) return live === text ? "none" : "file";
  // The Runtime API only works from a known configuration.
  if (running === undefined) return "file";
  const wanted = parseServerLines(text);
  if (!canChangeServers(worker.servers, wanted)) return "file";
  const isRunning = running === text && hasServers(worker.servers, wanted);
  if (isRunning && (live === text || !isRepair)) return "none";
  return needsReload(running, text, isNodeServer) ? "file" : "servers";
}

/** A change that was applied. */
export interface Applied {
  method: ApplyMethod;
  /** Duration, ms. */
  ms: number;
  /** The configuration that HAProxy ran on before, if any. */
  before?: string;
  /** Whether the change overwrote a manual edit of the file. */
  isEditGone: boolean;
}

/** Tracks the configuration that HAProxy runs on. After a restart of the configurator, the first apply is a reload. */
export class RunningConfig {
  /**
   * The last text that was applied, and the worker that runs on it or is about to start. Undefined during a change and
   * after a failed change.
   */
  private last?: { text: string; worker?: string };

  /**
   * Applies a text unless HAProxy already runs on it. If only servers differ, the Runtime API changes them, and the
   * worker keeps its connections and counters. Otherwise, or if that fails, HAProxy checks the new file and reloads.
   * The file is always written first, so HAProxy also starts with it after a crash.
   *
   * @returns undefined if there was nothing to do
   * @throws Error with HAProxy's message, after the previous file has been restored
   */
  async apply(text: string, isRepair: boolean): Promise<Applied | undefined> {
    const started = Date.now();
    const [worker, live] = await Promise.all([readWorker(), readFileIfExists(paths.config)]);
    const { last } = this;
    // After a crash, s6 has started a new worker on the file.
    const running =
      last && (last.worker === worker?.id || last.text === live) ? last.text : undefined;
    const action = decideApply({ text, isRepair, live, worker, running });
    if (action === "none") return undefined;
    this.invalidate();
    const isChangedAtRuntime =
      action === "servers" && (await changeRunning(worker!, running!, text));
    if (!isChangedAtRuntime) await replaceConfig(text, live, worker);
    // A worker that is just starting may have read the previous file, if there was one.
    if (worker || live === undefined) this.last = { text, worker: (await readWorker())?.id };
    let method: ApplyMethod = worker ? "reload" : "start";
    if (isChangedAtRuntime) method = "Runtime API";
    const isEditGone = running !== undefined && live !== running && live !== text;
    return { method, ms: Date.now() - started, before: running ?? live, isEditGone };
  }

  /** Makes the next apply a reload. Needed when something other than haproxy.cfg has changed. */
  invalidate(): void {
    this.last = undefined;
  }
}

/** @returns whether the change through the Runtime API succeeded */
async function changeRunning(worker: Worker, before: string, text: string): Promise<boolean> {
  try {
    await writeFileAtomically(paths.config, text);
    await changeServers(worker.servers, before, text);
    return true;
  } catch (error) {
    console.error(`reloading, because: ${(error as Error).message}`);
    return false;
  }
}

/** Checks and installs a new file, and reloads. Without a worker, s6 starts HAProxy as soon as the file exists. */
async function replaceConfig(text: string, before?: string, worker?: Worker): Promise<void> {
  try {
    const candidate = await writeCandidate(paths.config, text);
    const problem = await checkWithHaproxy(candidate);
    if (problem !== undefined) throw new Error(`haproxy -c refused the config: ${problem}`);
    await rename(candidate, paths.config);
    if (worker) await reload();
  } catch (error) {
    // The previous worker keeps running. If it crashes, HAProxy needs a valid file to start again.
    if (before !== undefined) await writeFileAtomically(paths.config, before);
    throw error;
  }
}
