/**
 * Keeps the workers on the version that serves. They leave the previous version before the nodes do, because an old
 * worker can discard the tasks of a new version. So they have to return if the update fails.
 */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { reportedElsewhere } from "../../lib/engine/errors";
import type { Context } from "../../lib/provider/resourceType";
import { readUnattended } from "../../lib/pulumi/unattended";
import { formatList } from "../../lib/text/formatList";
import { hasSameSettings } from "../compose/changes";
import { listReplicas } from "../compose/containers";
import { imageOf } from "../compose/model";
import { readLocalImageId } from "../compose/outdated";
import { runCompose } from "../compose/run";
import { splitProject } from "../compose/split";
import { explainHalfRelease } from "../release/halfRelease";
import type { Project, ProjectChange, ReleasedProject } from "../release/project";
import {
  findReleasedImage,
  findWorkers,
  isActive,
  isLongRunning,
  listActiveNodes,
  runsImage,
} from "../release/workers";
import { removeServices } from "./startServices";
import { restoreWorkers, startWorkers } from "./workerContainers";

type Containers = Docker.ContainerInfo[];

const listAll = () => connectDocker().listContainers({ all: true });

const TO_REPAIR = "To give the workers and the nodes the same version, run: npx pulumi up";

const TO_END_HALF_RELEASE = [
  "To complete it, fix the cause and run: npx pulumi up",
  "To undo it: npx scaling-lab rollback",
];

/** By project. An update begins in the resource `ComposeServices`, and ends in `ComposeRelease`. */
const inProgress = new Map<string, WorkerUpdate>();

export class WorkerUpdate {
  /** The workers that wait, stopped, for the new nodes. */
  private readonly stopped: string[] = [];
  private unregister: (() => void)[] = [];

  /** @param before the engine's containers before the update */
  private constructor(
    private readonly previous: ReleasedProject,
    private readonly next: Project,
    private readonly before: Containers,
    private readonly folder: string,
    private readonly isRetry: boolean,
  ) {}

  /**
   * @param isRetry whether the last update has failed, and may have left the workers with its settings
   * @returns undefined if there is no version to return to
   */
  static async begin(change: ProjectChange, folder: string, isRetry: boolean, context: Context) {
    const { previous, next } = change;
    if (!previous) return undefined;
    const update = new WorkerUpdate(previous, next, await listAll(), folder, isRetry);
    inProgress.set(next.model.name, update);
    update.unregister = [
      context.onFailure(() => update.recover()),
      // Pulumi gives a plugin 5 s to exit, which is too short to replace a container safely.
      context.onExit(() => update.reportChanged()),
    ];
    return update;
  }

  /** Ends the update of a project whose nodes have the new version. */
  static async finish(project: string, signal: AbortSignal): Promise<void> {
    const update = inProgress.get(project);
    await update?.startStopped(update.stopped, signal);
    update?.end();
  }

  /** Stops those of the workers that get a new image together with their nodes. Their tasks queue up. */
  async stopDependents(stoppable: string[], { log, signal }: Context): Promise<void> {
    const { before, folder, next } = this;
    const { model } = next;
    const getsNewImage = async (name: string, containers: Containers) => {
      const id = await readLocalImageId(imageOf(model, name, model.services[name]));
      return containers.some((container) => isActive(container) && container.ImageID !== id);
    };
    for (const [name, leader] of Object.entries(findWorkers(next))) {
      const isSelected = readUnattended()?.outdated.includes(name) ?? true;
      if (!stoppable.includes(name) || !isSelected || !this.shouldRun(name)) continue;
      if (!(await getsNewImage(leader, listActiveNodes(before, next, leader)))) continue;
      if (await getsNewImage(name, this.replicasOf(name, before))) this.stopped.push(name);
    }
    if (this.stopped.length === 0) return;
    log("info", `stops ${formatList(this.stopped)} until the nodes have the new version`, true);
    await runCompose({ project: model.name, folder, signal }, "stop", ...this.stopped);
  }

  /** Runs after the rollout's own recovery. Ctrl-C does not cancel it. @returns lines for the update's error */
  private async recover(): Promise<string[]> {
    this.end();
    const lines = await this.recoverWorkers();
    // The update's own error matters more than an engine that no longer responds.
    const half = explainHalfRelease(
      this.previous,
      (await listAll().catch(reportedElsewhere)) ?? [],
    );
    return half ? [...lines, half, ...TO_END_HALF_RELEASE] : lines;
  }

  private async recoverWorkers(): Promise<string[]> {
    const workers = { ...findWorkers(this.next), ...findWorkers(this.previous) };
    const names = Object.keys(workers);
    if (names.length === 0) return [];
    try {
      const now = await listAll();
      const returning = names.filter((name) => this.hasOnlyOldNodes(workers[name], now));
      const lines = await this.restore(returning, now);
      await this.startStopped(this.stopped.filter((name) => !returning.includes(name)));
      return lines;
    } catch (error) {
      return [`Could not restore ${formatList(names)}: ${(error as Error).message}`, TO_REPAIR];
    }
  }

  private async restore(names: string[], now: Containers): Promise<string[]> {
    const { folder, next, previous } = this;
    const added = names.filter(
      (name) => !(name in previous.model.services) && this.replicasOf(name, now).some(isActive),
    );
    await removeServices({ project: previous.model.name, folder }, added);

    const wanted = names.filter((name) => name in findWorkers(previous) && this.shouldRun(name));
    const { services: dependents = {} } = splitProject(next.model, next.nodeServices).after ?? {};
    const images: Record<string, string> = {};
    for (const name of wanted) {
      if (!this.isRetry && !this.isChanged(name, now)) continue;
      const image = await findReleasedImage(name, this.findServing(name));
      if (!image) throw new Error(`the engine no longer has the previous image of ${name}`);
      // A dependent gets its new settings only after the nodes.
      const isSame =
        name in dependents ||
        hasSameSettings(previous.model.services[name], next.model.services[name]);
      if (!isSame || !runsImage(this.replicasOf(name, now), image)) images[name] = image;
    }
    await restoreWorkers(previous, images, { folder });

    const lines: string[] = [];
    const leaders = [...new Set(wanted.map((name) => findWorkers(previous)[name]))];
    const nodes = previous.nodeServices.length > 1 ? leaders : ["The nodes"];
    if (wanted.length > 0)
      lines.push(`${formatList([...nodes, ...wanted])} have the previous version.`);
    if (added.length > 0)
      lines.push(`Removed ${formatList(added)}, which only the new version has.`);
    return lines;
  }

  /** Whether a service runs again after a failure. One that only keeps restarting can be a failed migration. */
  private shouldRun(name: string): boolean {
    const { before, previous } = this;
    const replicas = this.replicasOf(name, before);
    if (replicas.some(({ State }) => State === "running")) return true;
    // An unattended update starts nothing that the owner has stopped.
    if (readUnattended() && !replicas.some(isActive)) return false;
    return name in previous.model.services && isLongRunning(name, previous, before);
  }

  /** The release that a worker's nodes run. If the state does not have it, the containers supply the images. */
  private findServing(name: string): ReleasedProject {
    const { before, previous } = this;
    const leader = findWorkers(previous)[name];
    const [node] = listActiveNodes(before, previous, leader);
    if (name in previous.images && node.ImageID === previous.images[leader]) return previous;
    const [worker] = this.replicasOf(name, before);
    return { ...previous, images: { [leader]: node.ImageID, [name]: worker?.ImageID } };
  }

  /** Whether a service still has the nodes from before this update, all with one image. */
  private hasOnlyOldNodes(service: string, now: Containers): boolean {
    const old = listActiveNodes(this.before, this.previous, service);
    const isOld = ({ Id, ImageID }: Docker.ContainerInfo) =>
      this.before.some((container) => container.Id === Id) && ImageID === old[0].ImageID;
    return old.length > 0 && listActiveNodes(now, this.previous, service).every(isOld);
  }

  /** Whether this update has replaced, started or stopped a worker. */
  private isChanged(name: string, now: Containers): boolean {
    const listIds = (containers: Containers) =>
      this.replicasOf(name, containers)
        .filter((container) => container.State !== "exited")
        .map(({ Id }) => Id);
    return this.stopped.includes(name) || listIds(this.before).join() !== listIds(now).join();
  }

  private async startStopped(names: string[], signal?: AbortSignal): Promise<void> {
    if (names.length === 0) return;
    const now = await listAll();
    const waiting = names.filter((name) => !this.replicasOf(name, now).some(isActive));
    await startWorkers(this.next, waiting, { folder: this.folder, signal });
  }

  private async reportChanged(): Promise<void> {
    const now = await listAll();
    const half = explainHalfRelease(this.previous, now);
    if (half)
      throw new Error(["the update has ended early", half, ...TO_END_HALF_RELEASE].join("\n"));
    const names = Object.keys(findWorkers(this.next)).filter((name) => this.isChanged(name, now));
    if (names.length === 0) return;
    throw new Error(
      `the update has ended early, and has already stopped or replaced ${formatList(names)}. ${TO_REPAIR}`,
    );
  }

  private end(): void {
    inProgress.delete(this.next.model.name);
    for (const unregister of this.unregister) unregister();
  }

  private replicasOf(name: string, containers: Containers): Containers {
    return listReplicas(containers, this.next.model.name, name);
  }
}
