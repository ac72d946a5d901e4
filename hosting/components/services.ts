import * as pulumi from "@pulumi/pulumi";
import type { Existing, FoundBackend } from "../../lib/checks/planSite";
import { readUnattended } from "../../lib/plan/unattended";
import { LabComponent, LabResource } from "../../plugins/labResource";
import type { Effects } from "../../summary/effects";
import type { ComposeApp } from "../compose/app";
import type { Restarts } from "../compose/changes";
import {
  imageOf,
  listExternalVolumes,
  pickOtherSections,
  omit,
  type ComposeModel,
} from "../compose/model";
import { splitProject } from "../compose/split";
import { listCompletedServices } from "../compose/stopped";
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

    const externalVolumes = listExternalVolumes(model);
    this.project = new LabResource(
      "ComposeProject",
      "project",
      {
        name: model.name,
        __web: web,
        ...(externalVolumes.length > 0 && { externalVolumes }),
        ...(existing.volumeRecords && { volumeRecords: existing.volumeRecords }),
      },
      // The nodes have to leave the networks of the old project before it is removed.
      { parent: this, deleteBeforeReplace: false },
    );

    const { before, after } = splitProject(model, [web, ...this.routed]);
    const services = this.declareGroup("services", before, [], buildSharingLimits(backends));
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
    const dependents =
      this.dependents &&
      this.declareGroup("dependents", this.dependents, [haproxyConfig, ...relays], {
        __balancer: balancer,
      });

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

  /** Declares the services that start before the nodes, or the ones that start after them. */
  private declareGroup(
    name: string,
    group: ComposeModel,
    dependsOn: pulumi.Resource[],
    extraInputs: object,
  ) {
    const { compose, existing, isRollback } = this.args;
    const { folder, model, service: web } = compose;
    const others = pickOtherSections(model);
    const images = Object.keys(group.services).flatMap((service) => {
      const id = this.findBuilt(service);
      return id ? [[service, id] as const] : [];
    });
    const inputs = {
      services: hideValues(group.services),
      networks: hideOptions(group.networks),
      volumes: hideOptions(group.volumes),
      secrets: group.secrets && pulumi.secret(group.secrets),
      configs: group.configs && pulumi.secret(group.configs),
      images: Object.fromEntries(images),
      ...(Object.keys(others).length > 0 && { others: pulumi.secret(others) }),
      __project: model.name,
      __folder: folder,
      __web: web,
      ...(this.routed.length > 0 && { __others: this.routed }),
      __all: Object.keys(model.services),
      ...extraInputs,
      webImage: undefined,
      otherImages: undefined,
      done: undefined,
      __effects: undefined,
      // The provider counts the restarts. Without a value here, a preview of an older state would show them as unknown.
      __restarts: {},
    };

    const unattended = readUnattended();
    const inGroup = (services: string[] = []) =>
      services.filter((service) => service in group.services);
    const stopped = unattended ? [] : inGroup(existing.stopped);
    const outdated = isRollback ? [] : inGroup(unattended?.outdated ?? existing.outdated);
    const repairs = {
      ...(stopped.length > 0 && { stopped }),
      ...(outdated.length > 0 && { outdated }),
      ...(unattended && { __selected: inGroup(unattended.selected) }),
    };

    // A rollback must neither run migrations again nor change other services. Only the list of routed services may change.
    const ignoreChanges = isRollback ? Object.keys(omit(inputs, "__others")) : [];
    const opts = { parent: this, dependsOn: [this.project, ...dependsOn], ignoreChanges };
    const declared = new ServiceGroup("ComposeServices", name, { ...inputs, ...repairs }, opts);
    this.effects.push(declared.__effects);
    return declared;
  }
}

/** The input with which the provider refuses an image whose `VOLUME` several nodes would share. */
function buildSharingLimits(backends: FoundBackend[]): object {
  const limits = backends.flatMap(({ app, shareable }) =>
    // The image of a rollback has run on the nodes before, so it needs no check.
    Array.isArray(shareable) && !app.image ? [[app.compose!.service, shareable] as const] : [],
  );
  return limits.length > 0 ? { __shareable: Object.fromEntries(limits) } : {};
}

class ServiceGroup extends LabResource {
  declare readonly webImage: pulumi.Output<string>;
  /** Undefined without routed services. */
  declare readonly otherImages: pulumi.Output<Record<string, string> | undefined>;
  declare readonly __restarts: pulumi.Output<Restarts>;
  declare readonly __effects: pulumi.Output<Effects | undefined>;
  /** Undefined in older states. */
  declare readonly done: pulumi.Output<string | undefined>;
}
