/** Pulls the images of a compose file, deploys the newer ones, and removes the images that they replace. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { listContainers, serviceOf } from "../../hosting/compose/containers";
import { listPrebuiltImages, readDigests, readLocalImageId } from "../../hosting/compose/outdated";
import { type RecordedServices } from "../../hosting/compose/stopped";
import { pullAgain } from "../../lib/engine/baseImages";
import { connectDocker } from "../../lib/engine/connect";
import { tagImage } from "../../lib/engine/image";
import { LAB_LABEL } from "../../lib/engine/labels";
import { removeImage } from "../../lib/engine/removeImage";
import type { HostingState } from "../../hosting/state";
import { imagesOf } from "../../lib/settings/version";
import { listEarlierVersions, releasedImagesOf } from "../../lib/state/versions";
import { CANARY_CAVEAT } from "../../resources/outcome";
import { commandToRetry, formatRefused, listNodeImages, listRefused } from "../site/imageMarks";
import { listMarks, nameMark, type Mark, type MarkOwner } from "../../rollout/imageMarks";
import { isRestartLine } from "../../rollout/resources/health/restartLines";
import type { NodeImage } from "../site/imageMarks";
import { applyLimited, previewLimited, UndeployedChanges } from "../stack/limitedUpdate";
import { isLocked, isLockError } from "../stack/lock";
import type { Stack } from "../stack/stack";
import { createStepReporter, isWarningLine } from "../stack/events";
import { removeUntagged } from "./engineImages";
import { chooseWatched, planImageUpdate, selectServices, type ImageUpdatePlan } from "./plan";
import { isImageStep } from "./steps";
import { findFailedService } from "./verdict";

/** A timer runs this command, so its log leaves out the ordinary steps of an update. */
export const isWorthLogging = (line: string) => isRestartLine(line) || isWarningLine(line);

/** Another Pulumi command is working on the stack. */
export class StackBusy extends Error {}

/** One run of `update` for a site with a compose file. */
export class ImageUpdate {
  private readonly site: RecordedServices;
  /** The prebuilt images of the compose file, by service. */
  private readonly prebuilt: Record<string, string>;
  /** The prebuilt images that this run checks for newer versions, by service. */
  private watched: Record<string, string> = {};
  /** Ids of the images that this run may make obsolete. */
  private readonly replaced = new Set<string>();
  /** Names of the images whose newest version is refused. */
  private readonly refused = new Set<string>();
  /** Errors that are collected, and thrown together at the end. */
  private readonly problems: string[] = [];
  private hasCanaryErrors = false;

  /** @param stopped the services that the owner has stopped */
  constructor(
    private readonly stack: Stack,
    private readonly owner: MarkOwner,
    private state: HostingState,
    private readonly stopped: string[],
    private readonly signal: AbortSignal,
  ) {
    this.site = state.services!;
    this.prebuilt = listPrebuiltImages({ name: this.site.project, services: this.site.services });
  }

  /** @throws StackBusy; Error that lists all failures, after the remaining work is done */
  async run(): Promise<void> {
    const { images, notes } = chooseWatched(this.site, this.stopped);
    for (const note of notes) console.log(note);
    this.watched = images;
    if (Object.keys(images).length > 0) await this.checkFinished();
    await this.collectReplaceable();
    let updated: string[] = [];
    try {
      for (const image of new Set(Object.values(images))) await this.pull(image);
      updated = await this.deployAll();
      await this.removeObsoleteMarks();
    } catch (error) {
      // The other command may be deploying the same images.
      if (error instanceof StackBusy) throw error;
      await this.restoreUnused();
      this.problems.push((error as Error).message);
    }
    const removed = await removeUntagged(this.replaced, Object.values(this.prebuilt));
    await this.report(updated, removed);
    if (this.problems.length > 0) throw new Error(this.problems.join("\n"));
  }

  private readonly readMark = (mark: Mark, image: string) =>
    readLocalImageId(nameMark(this.owner, mark, image));

  private listWatchedNodes(): NodeImage[] {
    return listNodeImages(this.state).filter(({ service }) => service in this.watched);
  }

  /**
   * After a failed deployment or a rollback, the state has images that the nodes do not run, and any update would
   * deploy them.
   *
   * @throws UndeployedChanges unless such an image comes from this command
   */
  private async checkFinished(): Promise<void> {
    const { deployed, release } = this.state;
    const released = releasedImagesOf(release);
    for (const [key, id] of Object.entries(deployed)) {
      const service = key || this.site.web;
      const image = this.prebuilt[service];
      const marked = image
        ? [await this.readMark("pending", image), await this.readMark("refused", image)]
        : [];
      if (id === released[key] || marked.includes(id)) continue;
      throw new UndeployedChanges(
        `no image was updated, because the nodes of ${service} do not run the version of the last deployment; ` +
          `complete it first with: npx pulumi up --stack ${this.owner.stack}`,
      );
    }
  }

  private async collectReplaceable(): Promise<void> {
    const { project, web } = this.site;
    const containers = await listContainers(project);
    const watchedContainers = containers.filter(
      (container) => (serviceOf(container, project) ?? "") in this.watched,
    );
    const names = [...Object.values(this.watched), ...(await listMarks(this.owner))];
    // A new version pushes the oldest one out of the rollback history.
    const earlier = listEarlierVersions(this.state.release)
      .flatMap((version) => Object.entries(imagesOf(version)))
      .filter(([key]) => (key || web) in this.watched);
    const ids = [
      ...watchedContainers.map(({ ImageID }) => ImageID),
      ...(await Promise.all(names.map(readLocalImageId))),
      ...earlier.map(([, id]) => id),
    ];
    for (const id of ids) if (id) this.replaced.add(id);
  }

  private async pull(image: string): Promise<void> {
    const services = Object.keys(this.watched).filter((name) => this.watched[name] === image);
    const { platform } = this.site.services[services[0]];
    let reason: string | undefined;
    await pullAgain([image], { platform, signal: this.signal, warn: (text) => (reason = text) });
    if (reason) {
      for (const name of services) delete this.watched[name];
      // With a timer, only the exit code tells the owner that security updates do not arrive.
      this.problems.push(
        `${reason}\ncould not look for a newer ${image}. For an image that you build or import yourself, give its service ` +
          "`pull_policy: never` in the compose file. For one from a registry, try: " +
          `docker pull ${image}`,
      );
      return;
    }
    const id = await readLocalImageId(image);
    if (!id) return;
    const node = this.listWatchedNodes().find((candidate) => candidate.image === image);
    if (!node) return;
    if (id !== node.released && id === (await this.readMark("refused", image))) {
      this.refused.add(image);
      return this.restoreName(node);
    }
    if (id !== node.released) await tagImage(id, nameMark(this.owner, "pending", image));
    await removeImage(nameMark(this.owner, "refused", image));
  }

  /** Points the image name from the compose file back to the image that serves. */
  private async restoreName({ image, released }: NodeImage): Promise<void> {
    if (released && (await readLocalImageId(released))) await tagImage(released, image);
  }

  /** After a failure, the owner's next deployment must not depend on an image that no node runs. */
  private async restoreUnused(): Promise<void> {
    const filters = { label: [`${LAB_LABEL}=${this.state.labId}`] };
    const running = (await connectDocker().listContainers({ filters })).map(
      (container) => container.ImageID,
    );
    for (const node of this.listWatchedNodes()) {
      if (!running.includes((await readLocalImageId(node.image)) ?? ""))
        await this.restoreName(node);
    }
  }

  /**
   * Each refusal is followed by another update, which deploys the other images and restores the serving image in the
   * state.
   *
   * @returns the names of the updated images
   */
  private async deployAll(): Promise<string[]> {
    const updated = new Set<string>();
    for (;;) {
      const situation = await this.readSituation();
      if (situation.newer.length + situation.restored.length === 0) break;
      for (const name of situation.newer) updated.add(this.watched[name]);
      const refused = await this.deploy(situation);
      if (!refused) break;
      updated.delete(refused);
    }
    return [...updated];
  }

  private async readSituation(): Promise<ImageUpdatePlan> {
    return planImageUpdate(this.site, {
      containers: await listContainers(this.site.project),
      digests: await readDigests(Object.values(this.prebuilt)),
      nodes: listNodeImages(this.state),
      refused: (await listRefused(this.owner, this.state)).map(({ id }) => id),
      stopped: this.stopped,
      watched: Object.keys(this.watched),
    });
  }

  /**
   * @returns the name of the image if nodes have failed with it
   * @throws Error after any other failure
   */
  private async deploy(situation: ImageUpdatePlan): Promise<string | undefined> {
    const { stack } = this;
    const limit = selectServices(this.site, situation);
    await previewLimited(stack, limit, isImageStep, this.signal).catch((error: Error) => {
      // A preview takes no lock, and sees the unfinished work of another update.
      throw isLocked(stack.name) ? new StackBusy() : error;
    });
    let failed: string | undefined;
    const show = createStepReporter((line) => {
      this.hasCanaryErrors ||= line.endsWith(CANARY_CAVEAT);
      if (isWorthLogging(line)) console.log(line);
    });
    const onEvent = (event: EngineEvent) => {
      show(event);
      failed ??= findFailedService(event, this.site.web);
    };
    try {
      await applyLimited(stack, limit, onEvent, this.signal);
      return undefined;
    } catch (error) {
      if (isLockError(error as Error)) throw new StackBusy();
      if (this.signal.aborted || !failed || !situation.newer.includes(failed)) throw error;
      this.problems.push((error as Error).message);
    }
    this.state = await stack.readState();
    const node = this.listWatchedNodes().find(({ service }) => service === failed)!;
    await tagImage(node.deployed!, nameMark(this.owner, "refused", node.image));
    await tagImage(node.released!, node.image);
    this.refused.add(node.image);
    return node.image;
  }

  /** Keeps only the marks of images that the compose file still names, and that are refused or skipped in this run. */
  private async removeObsoleteMarks(): Promise<void> {
    const needed = listNodeImages(this.state).flatMap(({ image, service }) => {
      const marks: Mark[] = this.refused.has(image) ? ["refused"] : [];
      if (!(service in this.watched)) marks.push("refused", "pending");
      return marks.map((mark) => nameMark(this.owner, mark, image));
    });
    for (const name of await listMarks(this.owner)) {
      if (!needed.includes(name)) await removeImage(name);
    }
  }

  private async report(updated: string[], removed: number): Promise<void> {
    const refused = await listRefused(this.owner, this.state);
    if (updated.length > 0) console.log(`Updated to the new ${updated.join(", ")}`);
    if (removed > 0) console.log(`Removed ${removed} replaced image${removed > 1 ? "s" : ""}`);
    for (const image of refused) {
      console.log(`${formatRefused(image)} Run:\n  ${commandToRetry(image, this.owner.stack)}`);
    }
    const isCurrent = updated.length + refused.length + this.problems.length === 0;
    if (isCurrent) console.log("No newer images");
    if (this.hasCanaryErrors) console.log(`${CANARY_CAVEAT} --stack ${this.owner.stack}`);
  }
}
