/** Declares the nodes that Docker Compose starts, on behalf of the rollout. */
import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import type { FoundBackend } from "../../lib/site/planSite";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { planHealthCheck } from "../../lib/plan/healthCheck";
import type { Topology } from "../../lib/plan/topology";
import { LabResource, type LabResourceOptions } from "../../lib/site/labResource";
import { readySeconds } from "../../rollout/readySeconds";
import type { NodeFactory, NodeOptions } from "../../rollout/components/rollout";
import { listImageVolumes } from "../compose/anonymousVolumes";
import type { Restarts } from "../compose/changes";
import { mapValues, omit } from "../compose/model";
import { buildSingleNodeModel, findHooks, type ComposeNodeModel } from "../compose/nodeModel";
import { isScratch, listSharedMounts } from "../compose/sharedData";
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
  identity: SiteIdentity;
}

export function createComposeFactory(args: ComposeNodesArgs, parent: pulumi.Resource): NodeFactory {
  const { backend, image, after, topology, balancerImage, external } = args;
  const { app, config, volumes } = backend;
  const model: ComposeNodeModel = { ...app.node!, __volumes: volumes };
  const restarts = selectRestarts(args);
  const startsAlone = firstNodeStartsAlone(backend, image);

  function create(node: ContainerPlan, rolloutOptions: NodeOptions, first?: pulumi.Resource) {
    const inputs = buildComposeNodeInputs(node, model, args);
    inputs.restarts = restarts;
    const dependsOn = [...rolloutOptions.dependsOn, ...after];
    const options: LabResourceOptions = {
      ...rolloutOptions,
      parent,
      dependsOn,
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
    if (startsAlone && first) {
      options.dependsOn = startsAlone.apply((isAlone) =>
        isAlone ? [...dependsOn, first] : dependsOn,
      );
    }
    return new LabResource<ComposeNodeInputs>("ComposeNode", node.name, inputs, options);
  }

  const factory: NodeFactory = {
    create,
    version: formatVersion(image, restarts, external),
    // A new port alone changes no container. The port still counts here, so that spare nodes test it.
    listFixedSettings: (node) => [
      buildSingleNodeModel(app.node!, node, topology.network.name),
      app.port,
    ],
    buildInputs: (node, isSpare) =>
      buildComposeNodeInputs(node, isSpare ? withoutAddresses(model) : model, args),
    adoptsSuccessor: true,
    probeImage: balancerImage,
  };
  const hooks = findHooks(model.service);
  if (hooks) factory.hooks = pulumi.secret(hooks);
  if (app.compose) {
    const nodeServices = [topology.app.compose!.service, ...Object.keys(topology.config.routes)];
    factory.visitorPath = planVisitorPath(app.compose, nodeServices);
  }
  return factory;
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
