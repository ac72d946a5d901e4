import * as pulumi from "@pulumi/pulumi";
import type { ImageSource } from "../../components/release";
import { isScalingOnly, readUnattended } from "../../lib/pulumi/unattended";
import { listChanged } from "../../lib/settings/version";
import { LabComponent, LabResource, type Args } from "../../lib/site/labResource";
import type { Findings, FoundBackend } from "../../lib/site/planSite";
import type { Effects } from "../../summary/effects";
import { listMountedFileWarnings } from "../checks/mountedFiles";
import {
  listAssumedCopyWarnings,
  listStaleCopyWarnings,
  type StaleWarningOptions,
} from "../checks/staleCopies";
import type { ComposeApp } from "../compose/app";
import { listSourceFolders } from "../compose/buildContexts";
import type { Restarts } from "../compose/changes";
import { listRollbackEffects, listSecondCopyEffects } from "../compose/effects";
import {
  imageOf,
  listExternalVolumes,
  mapValues,
  omit,
  pickOtherSections,
  type ComposeModel,
} from "../compose/model";
import { inspectReplicas } from "../compose/replicas";
import { splitProject } from "../compose/split";
import { listOutages } from "../release/order";
import { planCopies } from "../release/copies";
import type { ProjectChange } from "../release/project";
import { withRoles } from "../release/record";
import { listFollowers } from "../release/roles";
import type { Health } from "../release/verdict";
import type { ComposeOutcomeInputs } from "../resources/composeOutcome";
import type { ComposeProjectInputs } from "../resources/composeProject";
import type { ComposeReleaseInputs } from "../resources/composeRelease";
import type { ComposeServicesInputs } from "../resources/servicesInputs";
import { buildImages, type ComposeImage } from "./composeImages";
import { hideOptions, hideValues } from "./hideValues";

export interface ComposeServicesArgs {
  compose: ComposeApp;
  /** The services that run as nodes: the routed services, and last the web service. */
  backends: FoundBackend[];
  /** Name of the balancer's container. */
  balancer: string;
  isRollback: boolean;
  findings: Findings;
}

/** The inputs that a rollback keeps. It can run in another clone than the last update, so the folder is not among them. */
type FileInputs = Omit<Args<ComposeServicesInputs>, "__folder">;

/** Everything in a compose file except the nodes, run by Docker Compose in the order of hosting/release/order.ts. */
export class ComposeServices extends LabComponent {
  /** Images of the nodes, by service. The outputs resolve once the nodes' dependencies are running. */
  readonly images: Record<string, pulumi.Output<string>>;
  /** Changes when the nodes have to restart, because a service on which they depend was replaced. */
  readonly restarts: pulumi.Output<Restarts>;
  /** Changes with each update of the services that start before the nodes. */
  readonly changes: pulumi.Output<string | undefined>;
  /** Ids of the images that Docker Compose built. */
  readonly built: pulumi.Output<string>[];
  /** The images that this update may build, with their files. */
  readonly sources: ImageSource[];
  /** What a preview does to the services. Complete after {@link verify}. */
  readonly effects: pulumi.Output<Effects | undefined>[] = [];

  private readonly builtByName: Record<string, ComposeImage>;
  /** The results of the steps that can change a service. */
  private readonly steps: pulumi.Output<unknown>[] = [];
  private readonly routed: string[];
  private readonly project: pulumi.Resource;
  private readonly dependents?: ComposeModel;
  private readonly change: ProjectChange;
  /** The workers and jobs that get the new content of a secret or config. */
  private readonly renewed: string[];
  private healthBefore?: pulumi.Output<Health | undefined>;
  /** Whether this is a rollback, which neither runs a job nor applies a change of the compose file to a service. */
  private readonly keepsServices: boolean;
  private readonly isRestart: boolean;

  constructor(
    name: string,
    private readonly args: ComposeServicesArgs,
    opts: pulumi.ComponentResourceOptions,
  ) {
    super("Compose", name, opts);
    const { compose, backends, findings } = args;
    const { model, service: web } = compose;
    const rollbackImages = new Map(backends.map(({ app }) => [app.compose!.service, app.image]));
    this.routed = [...rollbackImages.keys()].filter((service) => service !== web);

    const previous = findings.deployed?.released;
    const declared = { model, nodeServices: [web, ...this.routed] };
    // Without a deployed project, as after `destroy`, even a rollback has to create the services from the file.
    this.keepsServices = args.isRollback && previous !== undefined;
    this.isRestart = backends[0].config.restarted !== undefined;
    const next = this.keepsServices
      ? omit(previous!, "images")
      : withRoles(declared, findings.deployed?.observed);
    const copies = planCopies({ previous, next }, compose, findings.staleContainers);
    this.change = copies.change;
    this.renewed = this.keepsServices ? [] : copies.renewed;

    const isFrozen = (service: string) =>
      rollbackImages.has(service) ? rollbackImages.get(service) !== undefined : this.keepsServices;
    // A restart has no image among its targets, so Pulumi keeps them all.
    this.builtByName = this.isRestart ? {} : buildImages({ compose, isFrozen, findings }, this);
    this.built = Object.values(this.builtByName).map(({ repoDigest }) => repoDigest);
    this.sources = Object.entries(model.services)
      .filter(([name, { build }]) => build && !isFrozen(name))
      .map(([name, service]) => ({
        image: this.findBuilt(name)!,
        folders: listSourceFolders({
          compose: { model: { ...model, services: { [name]: service } } },
        }),
      }));

    const project: ComposeProjectInputs = { name: model.name, __web: web };
    const externalVolumes = listExternalVolumes(model);
    if (externalVolumes.length > 0) project.externalVolumes = externalVolumes;
    if (findings.volumeRecords) project.volumeRecords = findings.volumeRecords;
    this.project = new LabResource<ComposeProjectInputs>("ComposeProject", "project", project, {
      parent: this,
      // The nodes have to leave the networks of the old project before it is removed.
      deleteBeforeReplace: false,
    });

    const { before, after } = splitProject(model, declared.nodeServices);
    const inputs = this.buildInputs(before);
    const shareable = listShareablePaths(backends);
    if (Object.keys(shareable).length > 0) inputs.__shareable = shareable;
    if (findings.removals?.length) inputs.__removals = findings.removals;
    if (findings.secondCopies?.length && !readUnattended()) {
      inputs.secondCopies = findings.secondCopies;
      const hasCallers = backends.some(({ relay }) => relay !== undefined);
      this.effects.push(pulumi.output(listSecondCopyEffects(findings.secondCopies, hasCallers)));
    }
    if (!this.keepsServices) {
      inputs.__change = pulumi.secret(this.change);
      if (findings.deployed?.isUnfinished) inputs.__isRetry = true;
    }
    // No service changes before all builds have succeeded, including those of the dependents.
    const services = this.declareGroup("services", before, inputs, Object.values(this.builtByName));
    if (!this.keepsServices || findings.deployed!.hasDependents) this.dependents = after;
    this.changes = services.done;
    this.restarts = services.__restarts;

    const chooseImage = (service: string, pulled: pulumi.Input<string>) =>
      pulumi
        .all([rollbackImages.get(service) ?? this.findBuilt(service) ?? "", pulled, services.id])
        .apply(([builtId, pulledId]) => builtId || pulledId);
    this.images = { [web]: chooseImage(web, services.webImage) };
    for (const service of this.routed) {
      const pulled = services.otherImages.apply((images) => images?.[service] ?? "");
      this.images[service] = chooseImage(service, pulled);
    }
  }

  /**
   * Declares the steps after the rollout: the services that depend on the nodes, such as a proxy, and the removals.
   *
   * @returns the last of these steps, and the image ids of the workers, if the project has any
   */
  finish(haproxyConfig: pulumi.CustomResource, relays: pulumi.Resource[]) {
    const { balancer, findings } = this.args;
    let dependents: ServiceGroup | undefined;
    if (this.dependents) {
      const inputs = { ...this.buildInputs(this.dependents), __balancer: balancer };
      const late = findings.removals?.filter(({ isLate }) => isLate);
      if (late?.length) inputs.__lateRemovals = late;
      const dependsOn = [haproxyConfig, ...relays];
      dependents = this.declareGroup("dependents", this.dependents, inputs, dependsOn);
    }

    const release = this.declareRelease(haproxyConfig, dependents);
    // An update checks at its end, when the containers that it has replaced have the new files.
    pulumi.output(pulumi.runtime.isDryRun() ? "" : release.id).apply(() => this.warnAboutFiles());

    // Pulumi stores the outputs of a component even if that is no target, so a restart repeats the recorded ones.
    const recorded = this.isRestart ? findings.deployed : undefined;
    const { variables } = recorded?.released ?? this.change.next;
    this.registerOutputs({
      ended: recorded
        ? recorded.observed.ended
        : pulumi.all([haproxyConfig.id, dependents?.id]).apply(() => this.listEnded()),
      __unrestored: release.workerImages.apply((images) => explainUnrestored(findings, images)),
      // No resource records these, because a new value for a database alone updates none.
      ...(variables && { __variables: pulumi.secret(release.id.apply(() => variables)) }),
    });
    this.healthBefore = release.__healthBefore;
    this.steps.push(release.workerImages);
    const hasWorkers = listFollowers(this.change.next.roles).length > 0;
    return { lastStep: release, workers: hasWorkers ? release.workerImages : undefined };
  }

  /** See {@link listOutages}. @returns undefined if there are none */
  listOutages(routed: string[]): string[] | undefined {
    const outages = listOutages(this.change, this.args.findings.removals ?? [], routed);
    return outages.length > 0 ? outages : undefined;
  }

  /**
   * Declares the check of the services, which comes after the record of the release.
   *
   * @param firstNode the id of its container
   */
  verify(recorded: pulumi.Resource, firstNode: pulumi.Output<string>): void {
    const { model, nodeServices, roles } = this.change.next;
    const inputs: Args<ComposeOutcomeInputs> = {
      __project: model.name,
      __roles: omit(roles, ...nodeServices),
      __healthBefore: this.healthBefore,
      __steps: this.steps,
      __onlyWarns: this.args.isRollback || isScalingOnly(),
      __hasHistory: this.args.findings.deployed?.hasHistory ?? false,
      __node: firstNode,
    };
    const { supersededOriginals = [] } = this.args.findings;
    if (supersededOriginals.length > 0 && !inputs.__onlyWarns)
      inputs.__originals = supersededOriginals;
    const opts = { parent: this, dependsOn: recorded, outputs: ["__effects"] };
    this.effects.push(new ComposeOutcome("ComposeOutcome", "outcome", inputs, opts).__effects);
  }

  /** Warns about the containers that keep the old content of a file, a secret or a config. */
  private async warnAboutFiles(): Promise<void> {
    const stack = pulumi.getStack();
    const isPreview = pulumi.runtime.isDryRun();
    const warnings = [
      ...(await listMountedFileWarnings(this.args.compose, stack, isPreview)),
      ...(await this.listCopyWarnings({ stack, isPreview, isRollback: this.keepsServices })),
    ];
    for (const warning of warnings) await pulumi.log.warn(warning, this);
  }

  private async listCopyWarnings(options: StaleWarningOptions): Promise<string[]> {
    if (readUnattended()) return [];
    const { compose, findings } = this.args;
    const { deployed, staleContainers } = findings;
    const replaced = [...this.renewed, ...this.change.next.nodeServices];
    const kept = Object.keys(omit(compose.model.services, ...replaced));
    if (!staleContainers)
      return listAssumedCopyWarnings(kept, compose, deployed?.released, options);
    const found = staleContainers.filter(({ service }) => kept.includes(service));
    return listStaleCopyWarnings(found, compose, deployed?.released, options);
  }

  /** The state records the services that have completed, so that the next update does not run them again. */
  private async listEnded(): Promise<string[]> {
    const { deployed, stopped = [] } = this.args.findings;
    const { model, roles } = this.change.next;
    // An unattended update leaves stopped services alone. These have not completed, whatever their exit code.
    const leftStopped = readUnattended() ? stopped : [];
    const ended = (await inspectReplicas(model.name))
      .filter(({ isCompleted, service }) => isCompleted && !leftStopped.includes(service))
      .map(({ service }) => service);
    if (!this.keepsServices) return ended;
    // So does a rollback. It adds only the slow jobs of the release before it, whose record tells them from workers.
    const { isUnfinished, observed } = deployed!;
    const slowJobs = ended.filter((name) => !isUnfinished && roles[name]?.kind === "worker or job");
    return [...(observed.ended ?? []), ...slowJobs];
  }

  private declareRelease(serving: pulumi.Resource, dependents?: ServiceGroup): ComposeRelease {
    const { backends, compose, findings } = this.args;
    const { removals = [], restored = {} } = findings;
    // A rollback completes no update of the services, so the next deployment does.
    const updates: pulumi.Input<string | undefined>[] = this.keepsServices
      ? []
      : [this.changes, dependents?.done];
    const inputs: Args<ComposeReleaseInputs> = {
      __change: pulumi.secret(this.change),
      __checkedAt: findings.deployed?.checkedAt ?? 0,
      __parts: pulumi.all(updates).apply((parts) => parts.map((done) => done ?? "")),
      __folder: compose.folder,
    };
    if (this.keepsServices) inputs.__pinned = backends.flatMap(({ app }) => app.image ?? []);
    if (removals.length > 0) inputs.removed = removals.map(({ name }) => name);
    if (Object.keys(restored).length > 0) {
      inputs.restored = restored;
      this.effects.push(
        pulumi.output(listRollbackEffects(Object.keys(restored), this.change.next.roles)),
      );
    }
    const opts = {
      parent: this,
      dependsOn: dependents ? [serving, dependents] : serving,
      outputs: ["workerImages", "__healthBefore"],
    };
    return new ComposeRelease("ComposeRelease", "cleanup", inputs, opts);
  }

  private findBuilt(service: string): pulumi.Output<string> | undefined {
    const { model } = this.args.compose;
    return this.builtByName[imageOf(model, service, model.services[service])]?.repoDigest;
  }

  /** The inputs that come from the compose file. */
  private buildInputs(group: ComposeModel): FileInputs {
    const { model, service: web } = this.args.compose;
    const images: Record<string, pulumi.Output<string>> = {};
    for (const service of Object.keys(group.services)) {
      const id = this.findBuilt(service);
      if (id) images[service] = id;
    }
    const inputs: FileInputs = {
      services: mapValues(group.services, hideValues),
      networks: hideOptions(group.networks),
      volumes: hideOptions(group.volumes),
      secrets: group.secrets && pulumi.secret(group.secrets),
      configs: group.configs && pulumi.secret(group.configs),
      images,
      __project: model.name,
      __web: web,
      __all: Object.keys(model.services),
    };
    const others = pickOtherSections(model);
    if (Object.keys(others).length > 0) inputs.others = pulumi.secret(others);
    return inputs;
  }

  /** Declares the services that start before the nodes, or the ones that start after them. */
  private declareGroup(
    name: string,
    group: ComposeModel,
    fromFile: FileInputs,
    dependsOn: pulumi.Resource[],
  ): ServiceGroup {
    const { compose, findings } = this.args;
    // The provider counts the restarts. Without a value here, a preview of an older state would show them as unknown.
    const inputs: Args<ComposeServicesInputs> = {
      ...fromFile,
      __folder: compose.folder,
      __restarts: {},
    };
    if (this.routed.length > 0) inputs.__others = this.routed;

    const unattended = readUnattended();
    const inGroup = (services: string[] = []) =>
      services.filter((service) => service in group.services);
    const stopped = inGroup(findings.stopped);
    const outdated = inGroup(unattended?.outdated ?? findings.outdated);
    if (stopped.length > 0 && !unattended) inputs.stopped = stopped;
    const crashed = inGroup(findings.crashed);
    if (crashed.length > 0 && !unattended) inputs.crashed = crashed;
    if (outdated.length > 0) inputs.outdated = outdated;
    // An unattended update is refused if it would recreate a worker, and so deploy the new content.
    const renewed = inGroup(this.renewed).filter(
      (name) => unattended?.selected.includes(name) ?? true,
    );
    const stale = renewed.filter((name) => this.change.next.roles[name].shouldRun);
    if (stale.length > 0) inputs.stale = stale;
    const staleJobs = renewed.filter((name) => !stale.includes(name));
    if (staleJobs.length > 0) inputs.__staleJobs = staleJobs;
    if (unattended) inputs.__selected = inGroup(unattended.selected);
    const withVolumes = inGroup(findings.withAnonymousVolumes);
    if (withVolumes.length > 0) inputs.__withAnonymousVolumes = withVolumes;
    if (this.keepsServices) inputs.__isRollback = true;
    else inputs.__roles = this.change.next.roles;

    const outputs = ["webImage", "otherImages", "done", "__effects"];
    const declared = new ServiceGroup("ComposeServices", name, inputs, {
      parent: this,
      dependsOn: [this.project, ...dependsOn],
      outputs,
      // In a rollback, only the list of routed services may change.
      ignoreChanges: this.keepsServices ? [...Object.keys(fromFile), ...outputs, "__restarts"] : [],
    });
    this.effects.push(declared.__effects);
    this.steps.push(declared.done);
    return declared;
  }
}

/** The last lines of `rollback`. @param images those that the workers have in the end */
const explainUnrestored = (
  { restored = {}, unrestored = [] }: Findings,
  images: Record<string, string> = {},
) => [
  ...unrestored,
  ...listChanged(restored, images).map(
    (name) => `${name} keeps its version, because it does not start with the earlier image`,
  ),
];

/** By service: the paths at which its nodes may share a `VOLUME`. The provider refuses an image with any other. */
function listShareablePaths(backends: FoundBackend[]): Record<string, string[]> {
  const paths: Record<string, string[]> = {};
  for (const { app, shareable } of backends) {
    // The image of a rollback has run on the nodes before, so it needs no check.
    if (Array.isArray(shareable) && !app.image) paths[app.compose!.service] = shareable;
  }
  return paths;
}

class ServiceGroup extends LabResource<ComposeServicesInputs> {
  declare readonly webImage: pulumi.Output<string>;
  /** Undefined without routed services. */
  declare readonly otherImages: pulumi.Output<Record<string, string> | undefined>;
  declare readonly __restarts: pulumi.Output<Restarts>;
  declare readonly __effects: pulumi.Output<Effects | undefined>;
  /** Undefined in older states. */
  declare readonly done: pulumi.Output<string | undefined>;
}

class ComposeOutcome extends LabResource<ComposeOutcomeInputs> {
  declare readonly __effects: pulumi.Output<Effects | undefined>;
}

class ComposeRelease extends LabResource<ComposeReleaseInputs> {
  declare readonly __healthBefore: pulumi.Output<Health | undefined>;
  declare readonly workerImages: pulumi.Output<Record<string, string>>;
}
