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
import { progressOfResource } from "../../rollout/resources/progress";
import { hasSameSettings } from "../compose/changes";
import { listReplicas } from "../compose/containers";
import { listChangedCopies } from "../compose/copiedFiles";
import { imageOf } from "../compose/model";
import { nodesProjectOf } from "../compose/nodeModel";
import { readLocalImageId } from "../compose/outdated";
import { selectReplicas } from "../compose/replicas";
import { runCompose } from "../compose/run";
import { splitProject } from "../compose/split";
import { explainHalfRelease } from "../release/halfRelease";
import type { Project, ReleasedProject } from "../release/project";
import { isSafeToRun, listByRole, listFollowers } from "../release/roles";
import { findReleasedImage, isActive, listActiveNodes, runsImage } from "../release/workers";
import { reloadProxies } from "./reloadProxies";
import type { Snapshot } from "./serviceSteps";
import { tagServingImages } from "./servingTags";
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

  /** @param isRetry whether the last update has failed, and may have left the workers with its settings */
  constructor(
    private readonly previous: ReleasedProject,
    private readonly next: Project,
    private readonly before: Snapshot,
    private readonly folder: string,
    private readonly isRetry: boolean,
  ) {}

  begin(context: Context): void {
    inProgress.set(this.next.model.name, this);
    this.unregister = [
      context.onFailure(() => this.recover()),
      // Pulumi gives a plugin 5 s to exit, which is too short to replace a container safely.
      context.onExit(() => this.reportChanged()),
    ];
  }

  /** Ends the update of a project whose nodes have the new version. */
  static async finish(project: string, signal: AbortSignal): Promise<void> {
    const update = inProgress.get(project);
    await update?.startStopped(update.stopped, signal);
    update?.end();
  }

  /** Starts the workers of {@link stopDependents} before the update ends. A failure still restores them. */
  static async startWaiting(nodesProject: string, signal: AbortSignal): Promise<void> {
    for (const [project, update] of inProgress) {
      if (nodesProjectOf(project) === nodesProject)
        await update.startStopped(update.stopped, signal);
    }
  }

  /** Stops those of the workers that get a new image together with their nodes. Their tasks queue up. */
  async stopDependents({ log, signal, urn }: Context): Promise<void> {
    const { before, folder, next } = this;
    const { model, roles } = next;
    const getsNewImage = async (name: string, containers: Containers) => {
      const id = await readLocalImageId(imageOf(model, name, model.services[name]));
      return containers.some((container) => isActive(container) && container.ImageID !== id);
    };
    for (const name of listByRole(roles, ({ stopsForRollout }) => stopsForRollout)) {
      const leader = roles[name].leader!;
      const isSelected = readUnattended()?.outdated.includes(name) ?? true;
      if (!isSelected || !this.shouldRun(name)) continue;
      if (!(await getsNewImage(leader, listActiveNodes(before.containers, next, leader)))) continue;
      if (await getsNewImage(name, this.replicasOf(name, before.containers)))
        this.stopped.push(name);
    }
    if (this.stopped.length === 0) return;
    log("info", `stops ${formatList(this.stopped)} until the nodes have the new version`, true);
    progressOfResource(urn)?.suspend(this.stopped);
    await runCompose({ project: model.name, folder, signal }, "stop", ...this.stopped);
  }

  /** Runs after the rollout's own recovery. Ctrl-C does not cancel it. @returns lines for the update's error */
  private async recover(): Promise<string[]> {
    this.end();
    const lines = await this.recoverWorkers();
    await tagServingImages(this.previous).catch(({ message }: Error) => {
      lines.push(`\`docker compose run\` may still get the new code: ${message}`);
    });
    // The update's own error matters more than an engine that no longer responds.
    const half = explainHalfRelease(
      this.previous,
      (await listAll().catch(reportedElsewhere)) ?? [],
    );
    return half ? [...lines, half, ...TO_END_HALF_RELEASE] : lines;
  }

  private async recoverWorkers(): Promise<string[]> {
    const names = [...new Set([this.next.roles, this.previous.roles].flatMap(listFollowers))];
    if (names.length === 0) return [];
    try {
      const now = await listAll();
      const returning = names.filter((name) => this.hasOnlyOldNodes(this.leaderOf(name), now));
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

    const wanted = names.filter((name) => previous.roles[name]?.leader && this.shouldRun(name));
    const { services: dependents = {} } = splitProject(next.model, next.nodeServices).after ?? {};
    const images: Record<string, string> = {};
    for (const name of wanted) {
      if (!this.isRetry && !this.isChanged(name, now)) continue;
      const image = await findReleasedImage(name, this.findServing(name));
      if (!image) throw new Error(`the engine no longer has the previous image of ${name}`);
      // A dependent gets its new settings only after the nodes.
      const isSame =
        name in dependents ||
        (hasSameSettings(previous.model.services[name], next.model.services[name]) &&
          listChangedCopies(previous, next, name).length === 0);
      if (!isSame || !runsImage(this.replicasOf(name, now), image)) images[name] = image;
    }
    await restoreWorkers(previous, images, { folder });

    const lines: string[] = [];
    if (await this.haveMoved(Object.keys(images), now)) {
      await reloadProxies(previous.model.name, true, { warn: (line) => lines.push(line) });
    }
    const leaders = [...new Set(wanted.map((name) => this.leaderOf(name)))];
    const nodes = previous.nodeServices.length > 1 ? leaders : ["The nodes"];
    if (wanted.length > 0)
      lines.push(`${formatList([...nodes, ...wanted])} have the previous version.`);
    if (added.length > 0)
      lines.push(`Removed ${formatList(added)}, which only the new version has.`);
    return lines;
  }

  /**
   * Whether a restored worker that gets requests has another address than a proxy may have cached.
   *
   * @param rejected the containers before the restore
   */
  private async haveMoved(names: string[], rejected: Containers): Promise<boolean> {
    const listAddresses = (containers: Containers) =>
      names
        .filter((name) => this.previous.roles[name].getsRequests)
        .flatMap((name) => this.replicasOf(name, containers))
        .flatMap(({ NetworkSettings }) => Object.values(NetworkSettings.Networks))
        .map(({ IPAddress }) => IPAddress);
    const restored = listAddresses(await listAll());
    return [this.before.containers, rejected].some((earlier) =>
      restored.some((address) => !listAddresses(earlier).includes(address)),
    );
  }

  /** Whether a service runs again after a failure. One that only keeps restarting can be a failed migration. */
  private shouldRun(name: string): boolean {
    const { roles } = this.previous;
    const replicas = selectReplicas(this.before.replicas, name);
    if (replicas.some(({ State }) => State.Status === "running")) return true;
    // An unattended update starts nothing that the owner has stopped.
    if (readUnattended() && !replicas.some(({ State }) => State.Running)) return false;
    return name in roles && isSafeToRun(roles[name], replicas);
  }

  /** The release that a worker's nodes run. If the state does not have it, the containers supply the images. */
  private findServing(name: string): ReleasedProject {
    const { before, previous } = this;
    const leader = this.leaderOf(name);
    const [node] = listActiveNodes(before.containers, previous, leader);
    if (name in previous.images && node.ImageID === previous.images[leader]) return previous;
    const [worker] = this.replicasOf(name, before.containers);
    return { ...previous, images: { [leader]: node.ImageID, [name]: worker?.ImageID } };
  }

  /** Whether a service still has the nodes from before this update, all with one image. */
  private hasOnlyOldNodes(service: string, now: Containers): boolean {
    const old = listActiveNodes(this.before.containers, this.previous, service);
    const isOld = ({ Id, ImageID }: Docker.ContainerInfo) =>
      this.before.containers.some((container) => container.Id === Id) && ImageID === old[0].ImageID;
    return old.length > 0 && listActiveNodes(now, this.previous, service).every(isOld);
  }

  /** Whether this update has replaced, started or stopped a worker. */
  private isChanged(name: string, now: Containers): boolean {
    const listIds = (containers: Containers) =>
      this.replicasOf(name, containers)
        .filter((container) => container.State !== "exited")
        .map(({ Id }) => Id);
    return (
      this.stopped.includes(name) || listIds(this.before.containers).join() !== listIds(now).join()
    );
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
    const names = listFollowers(this.next.roles).filter((name) => this.isChanged(name, now));
    if (names.length === 0) return;
    throw new Error(
      `the update has ended early, and has already stopped or replaced ${formatList(names)}. ${TO_REPAIR}`,
    );
  }

  private end(): void {
    inProgress.delete(this.next.model.name);
    for (const unregister of this.unregister) unregister();
  }

  private leaderOf(name: string): string {
    return this.previous.roles[name]?.leader ?? this.next.roles[name].leader!;
  }

  private replicasOf(name: string, containers: Containers): Containers {
    return listReplicas(containers, this.next.model.name, name);
  }
}
