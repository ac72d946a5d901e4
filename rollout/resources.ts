/** The stages of a rollout as Pulumi resources. provider.ts carries them out. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import type { FoundBackend, PlannedSite } from "../lib/checks/planSite";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { HAND_LABEL, SPARE_LABEL, type Label } from "../lib/engine/labels";
import type { Hooks } from "../lib/engine/lifecycle";
import { completeHealth } from "../lib/haproxy/proxySettings";
import { readySeconds } from "./readySeconds";
import type { Step } from "./plan";
import { asOriginal } from "../lib/text/asOriginal";
import { LabResource, type Owner } from "../plugins/labResource";
import type { RollingStepInputs, SpareNodesInputs, Spares, StepInputs } from "./inputs";

export interface NodeOptions {
  parent: pulumi.Resource;
  dependsOn: pulumi.Resource[];
}

/** What runs the nodes. */
export interface Runner {
  /** Changes with the image, and with what else needs new containers of all nodes. */
  version: pulumi.Input<string>;
  /** What needs a new container of this node, if it changes. */
  settingsOf(node: ContainerPlan): unknown;
  /** The container of a node, or of a spare node that runs beside it. An update starts it before Pulumi does. */
  describe(node: ContainerPlan, isSpare: boolean): { name: string; labels: Label<unknown>[] };
  /** @param step comes before the container is replaced. It can have started the next one already */
  create(node: ContainerPlan, step: RollingStep, opts: NodeOptions): pulumi.CustomResource;
  /** Whether `create` keeps a container that the step has started. */
  adoptsTrial?: true;
  /** The image that checks the nodes before they replace containers of `docker compose up`. */
  probeImage?: pulumi.Input<string>;
  /** The hooks of these containers. */
  hooks?: pulumi.Input<Hooks>;
  /** Declares what has to be complete before a node is replaced. */
  prepare?(parent: pulumi.Resource): pulumi.Resource[];
}

/** What the steps of an update have in common. */
interface Service {
  site: PlannedSite & Owner & Record<"gossipKey" | "labId", pulumi.Output<string>>;
  backend: FoundBackend;
  runner: Runner;
  /** Container ids of the replaced nodes, by name. */
  runs: Record<string, pulumi.Input<string>>;
}

export class RollingStep extends LabResource {
  /** Changes with each update of this resource. The balancer then needs its complete configuration again. */
  declare readonly done: pulumi.Output<string>;
  declare readonly versions: pulumi.Output<Record<string, string>>;
  /** The versions, if this step itself has started the next containers of its nodes. */
  readonly tried?: pulumi.Output<Record<string, string>>;

  constructor(step: Step, rollout: Service, opts: pulumi.CustomResourceOptions) {
    const { name, replace, serve, start } = step;
    const { backend, site } = rollout;
    const { surplus } = backend;
    const spares = start && describeTrial(start, rollout);
    const before = replace.flatMap(({ name }) => {
      const version = site.versions?.[name];
      return version ? [[name, version]] : [];
    });
    const unknown = site.found.unrecorded.filter((node) => replace.some((it) => it.name === node));
    const inputs: RollingStepInputs = {
      ...describeRoll(serve, rollout),
      versions: digestVersions(replace, rollout),
      ...(before.length > 0 && { __before: Object.fromEntries(before) as Record<string, string> }),
      __spares: spares,
      ...(start && Object.keys(surplus).length > 0 && { surplus }),
      ...(unknown.length > 0 && { __unrecorded: unknown }),
    };
    const all = { ...inputs, done: undefined };
    const seconds = limitRoll(rollout);
    super("RollingStep", name + suffixFor(backend), site, all, { seconds, ...opts });
    if (spares?.inPlace) this.tried = this.versions;
  }
}

/** The end of an update. When all nodes serve, the spare nodes are removed. */
export function removeSpares(
  rollout: Service,
  steps: pulumi.Input<string>[],
  opts: pulumi.CustomResourceOptions,
): pulumi.Resource {
  const { backend, runner, site } = rollout;
  const { former, nodes, spares } = backend;
  const inputs: SpareNodesInputs = {
    ...describeRoll(nodes, rollout),
    left: spares.left,
    ...(former.length > 0 && { former, __probeImage: runner.probeImage, __hooks: runner.hooks }),
    __steps: steps,
  };
  const options = { seconds: limitRoll(rollout), ...opts };
  return new LabResource("SpareNodes", `spare${suffixFor(backend)}`, site, inputs, options);
}

/** The containers that try the new version: spare nodes, or those of the first group. */
function describeTrial(nodes: ContainerPlan[], { backend, runner }: Service): Spares {
  const { app, running, spares } = backend;
  const { nodes: beside, warning } = spares;
  if (running.size === 0) return { nodes: [], warning };
  const isSpare = beside.length > 0;
  const tried = nodes.map((node) => {
    const { name, address } = node;
    const container = runner.describe(node, isSpare);
    const own = isSpare ? [HAND_LABEL, SPARE_LABEL].map((label) => ({ label, value: name })) : [];
    const labels = [...container.labels, ...own];
    const hasAgent = !isSpare && app.hasAgent;
    return { name, address, hasAgent, container: { ...container, labels } };
  });
  return {
    nodes: tried,
    ...(!isSpare && { inPlace: true, isAdopted: runner.adoptsTrial }),
    warning,
  };
}

/** The gossip key is random and secret, so nobody can guess the application's secrets from a digest. */
function digestVersions(nodes: ContainerPlan[], { runner, site }: Service) {
  const versions = pulumi.all([runner.version, site.gossipKey]).apply(([version, key]) => {
    const digest = (node: ContainerPlan) =>
      createHash("sha256")
        .update(JSON.stringify(asOriginal([key, version, runner.settingsOf(node)])))
        .digest("hex");
    return Object.fromEntries(nodes.map((node) => [node.name, digest(node).slice(0, 12)]));
  });
  return pulumi.unsecret(versions);
}

/** @param serving the nodes that have the new version */
function describeRoll(serving: ContainerPlan[], { backend, runs, site }: Service): StepInputs {
  const { balancer, drainTimeout } = site.topology;
  const { hasAgent, health, port } = backend.app;
  return {
    balancer: balancer.containerName,
    __labId: site.labId,
    __arrived: serving.map(({ name, address }) => ({ name, address, port, hasAgent })),
    __containers: Object.fromEntries(serving.map(({ name }) => [name, runs[name]])),
    __health: completeHealth(health),
    __appPort: port,
    __drainTimeout: drainTimeout,
    // A rollback is urgent.
    __compareSeconds: site.config.rollback ? 0 : site.config.compareSeconds,
    __stopAfter: site.config.stopAfter,
    ...(site.backends.some(({ former }) => former.length > 0) && { __isMigration: true }),
    ...(backend.service && { __suffix: suffixFor(backend) }),
  };
}

const limitRoll = ({ backend: { app, config }, site }: Service) =>
  readySeconds(config, app) + site.topology.drainTimeout;

/** What the names of the steps and of the nodes end with. */
const suffixFor = ({ service }: FoundBackend) => service && `.${service}`;
