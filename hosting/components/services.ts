import * as pulumi from "@pulumi/pulumi";
import type { Existing, FoundBackend } from "../../lib/checks/planSite";
import { readUnattended } from "../../lib/plan/unattended";
import { LabComponent, LabResource, type Args } from "../../plugins/labResource";
import type { Effects } from "../../summary/effects";
import type { ComposeApp } from "../compose/app";
import type { Restarts } from "../compose/changes";
import {
  imageOf,
  listExternalVolumes,
  mapValues,
  pickOtherSections,
  type ComposeModel,
} from "../compose/model";
import { splitProject } from "../compose/split";
import { listCompletedServices } from "../compose/stopped";
import type { ComposeProjectInputs } from "../resources/composeProject";
import type { ComposeServicesInputs } from "../resources/servicesInputs";
import { buildImages } from "./composeImages";
import { hideOptions, hideValues } from "./hideValues";

export interface ComposeServicesArgs {
  compose: ComposeApp;
  /** The services that run as nodes: the routed services, and last the web service. */
  backends: FoundBackend[];
  /** Name of the balancer's container. */
  balancer: string;
  isRollback: boolean;
  existing: Pick<Existing, "buildArgs" | "outdated" | "stopped" | "volumeRecords">;
}

/** The inputs that a rollback keeps. It can run in another clone than the last update, so the folder is not among them. */
type FileInputs = Omit<Args<ComposeServicesInputs>, "__folder">;

/** Everything in a compose file except the nodes, run by Docker Compose. */
export class ComposeServices extends LabComponent {
  /** Images of the nodes, by service. The outputs resolve once the nodes' dependencies are running. */
  readonly images: Record<string, pulumi.Output<string>>;
  /** Changes when the nodes have to restart, because a service on which they depend was replaced. */
  readonly restarts: pulumi.Output<Restarts>;
  /** Changes with each update of the services that start before the nodes. */
  readonly changes: pulumi.Output<string | undefined>;
  /** Ids of the images that Docker Compose built. */
  readonly built: pulumi.Output<string>[];
  /** What a preview does to the services. Complete after {@link startDependents}. */
  readonly effects: pulumi.Output<Effects | undefined>[] = [];

  private readonly builtByName: Record<string, pulumi.Output<string>>;
  private readonly routed: string[];
  private readonly project: pulumi.Resource;
  private readonly dependents?: ComposeModel;

  constructor(
    name: string,
    private readonly args: ComposeServicesArgs,
    opts: pulumi.ComponentResourceOptions,
  ) {
    super("Compose", name, opts);
    const { compose, backends, existing } = args;
    const { model, service: web } = compose;
    const rollbackImages = new Map(backends.map(({ app }) => [app.compose!.service, app.image]));
    this.routed = [...rollbackImages.keys()].filter((service) => service !== web);

    const isRolledBack = (service: string) => rollbackImages.get(service) !== undefined;
    this.builtByName = buildImages({ compose, isRolledBack, existing }, this);
    this.built = Object.values(this.builtByName);

    const project: ComposeProjectInputs = { name: model.name, __web: web };
    const externalVolumes = listExternalVolumes(model);
    if (externalVolumes.length > 0) project.externalVolumes = externalVolumes;
    if (existing.volumeRecords) project.volumeRecords = existing.volumeRecords;
    this.project = new LabResource<ComposeProjectInputs>("ComposeProject", "project", project, {
      parent: this,
      // The nodes have to leave the networks of the old project before it is removed.
      deleteBeforeReplace: false,
    });

    const { before, after } = splitProject(model, [web, ...this.routed]);
    const inputs = this.buildInputs(before);
    const shareable = listShareablePaths(backends);
    if (Object.keys(shareable).length > 0) inputs.__shareable = shareable;
    const services = this.declareGroup("services", before, inputs, []);
    this.dependents = after;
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

  /** Starts the services that depend on the nodes, such as a worker or a proxy, once they can call the nodes. */
  startDependents(haproxyConfig: pulumi.CustomResource, relays: pulumi.Resource[]): void {
    const { balancer, compose, existing } = this.args;
    let dependents: ServiceGroup | undefined;
    if (this.dependents) {
      const inputs = { ...this.buildInputs(this.dependents), __balancer: balancer };
      const dependsOn = [haproxyConfig, ...relays];
      dependents = this.declareGroup("dependents", this.dependents, inputs, dependsOn);
    }

    // The state records the services that have completed, so that the next update does not run them again. An unattended
    // update leaves stopped services alone, and these have not completed, whatever their exit code.
    const leftStopped = readUnattended() ? existing.stopped : [];
    const ended = pulumi
      .all([haproxyConfig.id, dependents?.id])
      .apply(() => listCompletedServices(compose.model.name))
      .apply((names) => names.filter((name) => !leftStopped.includes(name)));
    this.registerOutputs({ ended });
  }

  private findBuilt(service: string): pulumi.Output<string> | undefined {
    const { model } = this.args.compose;
    return this.builtByName[imageOf(model, service, model.services[service])];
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
    const { compose, existing, isRollback } = this.args;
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
    const stopped = inGroup(existing.stopped);
    const outdated = inGroup(unattended?.outdated ?? existing.outdated);
    if (stopped.length > 0 && !unattended) inputs.stopped = stopped;
    if (outdated.length > 0 && !isRollback) inputs.outdated = outdated;
    if (unattended) inputs.__selected = inGroup(unattended.selected);

    const outputs = ["webImage", "otherImages", "done", "__effects"];
    const declared = new ServiceGroup("ComposeServices", name, inputs, {
      parent: this,
      dependsOn: [this.project, ...dependsOn],
      outputs,
      // A rollback must neither run migrations again nor change other services. Only the list of routed services may change.
      ignoreChanges: isRollback ? [...Object.keys(fromFile), ...outputs, "__restarts"] : [],
    });
    this.effects.push(declared.__effects);
    return declared;
  }
}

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
