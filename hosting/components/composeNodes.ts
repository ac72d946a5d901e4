/** Declares the nodes that Docker Compose starts, and the steps of their rollout. */
import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import type { LabNetwork } from "../../components/network";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { isScratch } from "../../lib/engine/scratchVolumes";
import { planHealthCheck } from "../../lib/plan/healthCheck";
import type { Topology } from "../../lib/plan/topology";
import { LabResource, type LabResourceOptions } from "../../lib/site/labResource";
import type { FoundBackend } from "../../lib/site/planSite";
import { Rollout, type DeclaredNodes, type DeclaredStep } from "../../rollout/components/rollout";
import type { NodeTemplate } from "../../rollout/components/stepInputs";
import type { RolloutPlan } from "../../rollout/plan";
import { readySeconds } from "../../rollout/readySeconds";
import { listImageVolumes } from "../compose/anonymousVolumes";
import type { Restarts } from "../compose/changes";
import { mapValues, omit } from "../compose/model";
import { buildSingleNodeModel, findHooks, type ComposeNodeModel } from "../compose/nodeModel";
import { listSharedMounts } from "../compose/sharedData";
import { planVisitorPath } from "../migration/planVisitorPath";
import type { ComposeNodeInputs } from "../resources/composeNode";
import { buildComposeNodeInputs, type ExternalInputs } from "./nodeInputs";

export interface ComposeNodesArgs {
  /** The service that the nodes run. */
  backend: FoundBackend;
  /** Id of the nodes' image. */
  image: pulumi.Input<string>;
  /** Resources that have to be ready before a node starts. */
  after: pulumi.Resource[];
  topology: Pick<Topology, "app" | "balancer" | "config" | "network">;
  /** Id of the image `ha`. The relay runs it, and so do health checks while there is no balancer. */
  balancerImage: pulumi.Input<string>;
  /** How often each of the other services has been replaced. `depends_on` with `restart` then replaces the nodes too. */
  restarts?: pulumi.Input<Restarts>;
  external?: ExternalInputs;
  rollout: RolloutPlan;
  network: LabNetwork;
  identity: SiteIdentity;
}

/** @param beforeRollout resources that have to be ready before the first step */
export function declareComposeNodes(
  args: ComposeNodesArgs,
  beforeRollout: pulumi.Input<pulumi.Resource[]>,
  parent: pulumi.Resource,
): DeclaredNodes {
  const { backend, image, after, balancerImage, network, identity } = args;
  const { app, config, nodes } = backend;
  const restarts = selectRestarts(args);
  const startsAlone = firstNodeStartsAlone(backend, image);

  function create(node: ContainerPlan, step: DeclaredStep, first?: pulumi.Resource) {
    const inputs = buildComposeNodeInputs(node, modelOf(node, backend), args);
    inputs.restarts = restarts;
    const dependsOn = [network, step.drained(node), ...after];
    const options: LabResourceOptions = {
      parent,
      dependsOn:
        startsAlone && first
          ? startsAlone.apply((isAlone) => (isAlone ? [...dependsOn, first] : dependsOn))
          : dependsOn,
      deleteBeforeReplace: false,
      hooks: step.guard(node),
      // In older states, the Docker provider manages the nodes.
      aliases: [{ type: "docker:index/container:Container" }],
    };
    // An unchanged node keeps its outputs, which an older state has in plain text. Pulumi encrypts those by itself only
    // if the whole input is secret, which would hide a new image from previews.
    if (app.isEnvSecret) options.additionalSecretOutputs = ["service"];

    if (startsAlone && !first) {
      // With `__first`, the first node is complete only once it has passed this check.
      const health = planHealthCheck(config, app);
      const check = { address: node.address, health, image: balancerImage, port: app.port };
      inputs.__first = startsAlone.apply((isAlone) => (isAlone ? check : undefined));
      options.timeoutSeconds = readySeconds(config, app);
    }
    return new LabResource<ComposeNodeInputs>("ComposeNode", node.name, inputs, options);
  }

  const template = buildTemplate(args);
  const rollout = new Rollout(
    { nodes, template, plan: args.rollout, identity, dependsOn: beforeRollout },
    parent,
  );
  const containerIds: DeclaredNodes["containerIds"] = {};
  let first: pulumi.Resource | undefined;
  for (const group of rollout.groups) {
    const step = rollout.declareStep(group, containerIds);
    for (const node of group.nodes) {
      const resource = create(node, step, first);
      first ??= resource;
      containerIds[node.name] = resource.id;
    }
  }
  return { containerIds, ...rollout.finish(containerIds) };
}

function modelOf({ name }: ContainerPlan, backend: FoundBackend): ComposeNodeModel {
  const { app, separateVolumes, volumes } = backend;
  return { ...app.node!, __volumes: separateVolumes ? separateVolumes[name] : volumes };
}

function buildTemplate(args: ComposeNodesArgs): NodeTemplate {
  const { backend, image, topology, balancerImage, external } = args;
  const { app } = backend;
  const template: NodeTemplate = {
    version: formatVersion(image, selectRestarts(args), external),
    // A new port alone changes no container. The port still counts here, so that spare nodes test it.
    listFixedSettings: (node) => [
      buildSingleNodeModel(app.node!, node, topology.network.name),
      app.port,
    ],
    buildInputs(node, isSpare) {
      const model = modelOf(node, backend);
      return buildComposeNodeInputs(node, isSpare ? withoutAddresses(model) : model, args);
    },
    adoptsSuccessor: true,
    probeImage: balancerImage,
  };
  const hooks = findHooks(app.node!.service);
  if (hooks) template.hooks = pulumi.secret(hooks);
  if (app.compose) {
    const nodeServices = [topology.app.compose!.service, ...Object.keys(topology.config.routes)];
    template.visitorPath = planVisitorPath(app.compose, nodeServices);
  }
  return template;
}

/** A text that changes with each value from another resource that replaces all nodes. */
function formatVersion(
  image: pulumi.Input<string>,
  restarts: pulumi.Output<Restarts | undefined>,
  external?: ExternalInputs,
): pulumi.Output<string> {
  const fromProgram = external && omit(external, "image");
  return pulumi.all([image, restarts, fromProgram]).apply(([id, counts, values]) => {
    let version = id;
    if (counts) version += ` ${JSON.stringify(counts)}`;
    if (values) version += ` ${JSON.stringify(values)}`;
    return version;
  });
}

/** The restart counts of the services with which the nodes restart; undefined if there are none. */
function selectRestarts({ backend, restarts }: ComposeNodesArgs) {
  const services = backend.app.compose?.restartsWith ?? [];
  return pulumi.output(restarts).apply((counts = {}) => {
    const selected = Object.entries(counts).filter(([name]) => services.includes(name));
    return selected.length > 0 ? Object.fromEntries(selected) : undefined;
  });
}

/**
 * In a first deployment, one node starts before the others if it fills shared volumes, or if other services wait for it.
 *
 * @returns undefined if the nodes certainly start together; otherwise an output, because the answer can depend on the
 * `VOLUME`s of an image that only the update builds or pulls
 */
function firstNodeStartsAlone(
  { app, nodes, running, service, shareable }: FoundBackend,
  image: pulumi.Input<string>,
): pulumi.Output<boolean> | undefined {
  if (running.size > 0) return undefined;

  const sharesData = nodes.length > 1 && listSharedMounts(app.node!.service).length > 0;
  const isRouted = service !== "";
  const isAwaited = isRouted && app.compose?.isAwaited;
  if (sharesData || isAwaited) return pulumi.output(true);

  const mayShareImageVolume = shareable === "all" || (shareable ?? []).length > 0;
  if (!mayShareImageVolume) return undefined;
  return pulumi
    .output(image)
    .apply((id) => listImageVolumes(app.node!.service, id))
    .apply((paths) => !paths.every(isScratch));
}

/** A single node can have fixed addresses in the compose file. A spare node runs at the same time and cannot share them. */
function withoutAddresses({ service, ...model }: ComposeNodeModel): ComposeNodeModel {
  const networks = mapValues(service.networks ?? {}, (network) => ({ aliases: network?.aliases }));
  return { ...model, service: { ...omit(service, "mac_address"), networks } };
}
