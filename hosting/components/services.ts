/** The services of a compose file beside the nodes, as Pulumi resources. */
import * as pulumi from "@pulumi/pulumi";
import type { Site } from "../../components/site";
import type { ComposeApp } from "../compose/app";
import type { Restarts } from "../compose/changes";
import { imageOf, listExternal, listOthers, omit, type ComposeModel } from "../compose/model";
import { splitProject } from "../compose/split";
import { findEnded } from "../compose/stopped";
import { readUnattended } from "../../lib/plan/unattended";
import { LabResource, LabComponent } from "../../plugins/labResource";
import { buildImages } from "./composeImages";
import { hideOptions, hideValues } from "./hideValues";

/** Everything in a compose file except the nodes. Docker Compose runs it. */
export class ComposeServices extends LabComponent {
  /** Images of the nodes, by service. Resources that use them wait until the services run that the nodes need. */
  readonly images: Record<string, pulumi.Output<string>>;
  /** Changes when the nodes have to start again, because a service that they need was replaced. */
  readonly restarts: pulumi.Output<Restarts>;
  /** A text that changes with each update of the services that start before the nodes. */
  readonly changes: pulumi.Output<string | undefined>;
  /** Ids of the images that Docker Compose has built. */
  readonly built: pulumi.Output<string>[];
  private readonly startRest: (after: pulumi.Resource) => Services | undefined;
  private readonly project: string;
  /** The services that stay stopped in this update. They have not done their work, whatever their exit code. */
  private readonly leftStopped: string[];

  constructor(name: string, site: Site, app: ComposeApp) {
    super("Compose", name, site);
    const { config, found, topology } = site;
    const { outdated = [], stopped, volumeRecords } = found;
    const { model, service: web } = app;
    this.project = model.name;
    const unattended = readUnattended();
    this.leftStopped = unattended ? stopped : [];
    const ofNodes = new Map(
      [topology, ...topology.routed].map(({ app }) => [app.compose!.service, app.image]),
    );
    const [, ...others] = ofNodes.keys();
    const images = buildImages(site, app, (service) => ofNodes.get(service) !== undefined, this);
    this.built = Object.values(images);
    const idOf = (service: string) => images[imageOf(model, service, model.services[service])];
    const external = listExternal(model);
    const project = new LabResource(
      "ComposeProject",
      "project",
      site,
      {
        name: model.name,
        __web: web,
        ...(external.length > 0 && { externalVolumes: external }),
        ...(volumeRecords && { volumeRecords }),
      },
      // The nodes leave the networks of the old project before it is removed.
      { parent: this, deleteBeforeReplace: false },
    );
    const { before, after } = splitProject(model, [web, ...others]);
    const more = listOthers(model);
    const start = (
      resource: string,
      part: ComposeModel,
      dependsOn: pulumi.Resource[],
      ofPart: object = {},
    ) => {
      const built = Object.keys(part.services).flatMap((key) => {
        const id = idOf(key);
        return id ? [[key, id] as const] : [];
      });
      const inputs = {
        services: hideValues(part.services),
        networks: hideOptions(part.networks),
        volumes: hideOptions(part.volumes),
        secrets: part.secrets && pulumi.secret(part.secrets),
        configs: part.configs && pulumi.secret(part.configs),
        images: Object.fromEntries(built),
        ...(Object.keys(more).length > 0 && { others: pulumi.secret(more) }),
        __project: model.name,
        __folder: app.folder,
        __web: web,
        ...(others.length > 0 && { __others: others }),
        __all: Object.keys(model.services),
        ...ofPart,
        webImage: undefined,
        otherImages: undefined,
        done: undefined,
        // The plugin counts them. Without a value here, a preview would take those of earlier versions as unknown.
        __restarts: {},
      };
      const choose = (names: string[]) => names.filter((name) => name in part.services);
      const toStart = unattended ? [] : choose(stopped);
      const toReplace = config.rollback ? [] : choose(unattended?.outdated ?? outdated);
      // A rollback must neither migrate the data again nor change the other services. Nodes can run more of them.
      const ignoreChanges = config.rollback ? Object.keys(omit(inputs, "__others")) : [];
      const options = { parent: this, dependsOn: [project, ...dependsOn], ignoreChanges };
      const all = {
        ...inputs,
        ...(toStart.length > 0 && { stopped: toStart }),
        ...(toReplace.length > 0 && { outdated: toReplace }),
        ...(unattended && { __selected: choose(unattended.selected) }),
      };
      return new Services("ComposeServices", resource, site, all, options);
    };
    const services = start("services", before, [], limitSharing(site));
    this.changes = services.done;
    const find = (service: string, pulled: pulumi.Input<string>) =>
      pulumi
        .all([ofNodes.get(service) ?? idOf(service) ?? "", pulled, services.id])
        .apply(([built, found]) => built || found);
    this.images = { [web]: find(web, services.webImage) };
    for (const name of others) {
      this.images[name] = find(
        name,
        services.otherImages.apply((it) => it?.[name] ?? ""),
      );
    }
    this.restarts = services.__restarts;
    const { containerName: balancer } = topology.balancer;
    this.startRest = (last) =>
      after && start("dependents", after, [last], { __balancer: balancer });
  }

  /** Starts the services that need the nodes, such as a worker or a proxy, after the balancer's configuration. */
  startDependents(after: pulumi.CustomResource): void {
    const dependents = this.startRest(after);
    // The next update does not start the services again that have done their work.
    const isOver = pulumi.all([after.id, dependents?.id]);
    const ended = isOver
      .apply(() => findEnded(this.project))
      .apply((names) => names.filter((name) => !this.leftStopped.includes(name)));
    this.registerOutputs({ ended });
  }
}

/** The input with which the plugin refuses an image whose `VOLUME` several nodes would share. */
function limitSharing({ backends }: Site): object {
  const limits = backends.flatMap(({ app, shareable }) =>
    // An earlier image of a rollback has run on the nodes before.
    Array.isArray(shareable) && !app.image ? [[app.compose!.service, shareable] as const] : [],
  );
  return limits.length > 0 ? { __shareable: Object.fromEntries(limits) } : {};
}

class Services extends LabResource {
  declare readonly webImage: pulumi.Output<string>;
  /** Absent without other services that nodes run. */
  declare readonly otherImages: pulumi.Output<Record<string, string> | undefined>;
  declare readonly __restarts: pulumi.Output<Restarts>;
  /** Earlier versions did not record it. */
  declare readonly done: pulumi.Output<string | undefined>;
}
