import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import type { LabNetwork } from "../../components/network";
import type { FoundBackend } from "../../lib/checks/planSite";
import { planHealthCheck } from "../../lib/plan/healthCheck";
import type { Topology } from "../../lib/plan/topology";
import { LabComponent, LabResource } from "../../plugins/labResource";
import type { RolloutPlan } from "../../rollout/planRollout";
import { readySeconds } from "../../rollout/readySeconds";
import { declareRollout, type DeclaredNodes, type NodeFactory } from "../../rollout/resources";
import { listImageVolumes } from "../compose/anonymousVolumes";
import type { Restarts } from "../compose/changes";
import { mapValues, omit } from "../compose/model";
import { buildSingleNodeModel, findHooks, type ComposeNodeModel } from "../compose/nodeModel";
import { isScratch, listSharedMounts } from "../compose/sharedData";
import { planVisitorPath } from "../migration/planVisitorPath";
import type { ComposeNodeInputs } from "../resources/composeNode";
import { buildComposeNodeInputs, type ExternalInputs } from "./nodeInputs";
import { createRelay, isReplacedWithBalancer, type RelayArgs } from "./relay";

export interface ComposeWebAppArgs extends Pick<RelayArgs, "recordedRelays"> {
  /** The service that the nodes run. */
  backend: FoundBackend;
  /** Id of the nodes' image. */
  image: pulumi.Input<string>;
  rollout: RolloutPlan;
  /** Resources that have to be ready before a node starts. */
  after: pulumi.Resource[];
  /** The resources for which the balancer waits: the rollouts of all services. */
  allNodesDone: Promise<pulumi.Resource[]>;
  topology: Pick<Topology, "app" | "balancer" | "config" | "network">;
  /** Id of the image `ha`. The relay runs it, and so do health checks while there is no balancer. */
  balancerImage: pulumi.Input<string>;
  /** How often each of the other services has been replaced. `depends_on` with `restart` then replaces the nodes too. */
  restarts?: pulumi.Input<Restarts>;
  external?: ExternalInputs;
  network: LabNetwork;
  identity: SiteIdentity;
}

/** The nodes of one service, started by Docker Compose, and the relay through which other containers call them. */
export class ComposeWebApp extends LabComponent implements DeclaredNodes {
  readonly containerIds: DeclaredNodes["containerIds"];
  readonly steps: DeclaredNodes["steps"];
  readonly rolloutDone: DeclaredNodes["rolloutDone"];
  readonly relay?: pulumi.CustomResource;

  constructor(name: string, args: ComposeWebAppArgs, opts: pulumi.ComponentResourceOptions) {
    super("WebApp", name, opts);
    const { backend, rollout, after, network, identity } = args;
    const prerequisites = [network, ...after];

    // A site that runs gets its relay before the nodes are replaced, unless relayOrder.ts lets the relay wait.
    // In a migration it comes last, because the original containers hold its names and ports.
    const isRunning = backend.running.size > 0 && backend.originalContainers.length === 0;
    let dependsOn: pulumi.Input<pulumi.Resource[]> = prerequisites;
    if (backend.relay && isRunning) {
      const waits = isReplacedWithBalancer(args);
      const relayAfter = pulumi
        .output(waits)
        .apply(async (isLate) => (isLate ? args.allNodesDone : prerequisites));
      this.relay = createRelay(args, { parent: this, dependsOn: relayAfter });
      dependsOn = choose(waits, prerequisites, [...prerequisites, this.relay]);
    }
    const factory = createFactory(args, this);
    const { containerIds, steps, rolloutDone } = declareRollout(
      { nodes: backend.nodes, factory, rollout, network, identity, dependsOn },
      this,
    );
    this.containerIds = containerIds;
    this.steps = steps;
    this.rolloutDone = rolloutDone;
    if (backend.relay && !isRunning) {
      this.relay = createRelay(args, {
        parent: this,
        dependsOn: [...prerequisites, ...rolloutDone],
      });
      // The nodes of the next service call these nodes through the relay.
      this.rolloutDone = [...rolloutDone, this.relay];
    }
    this.registerOutputs({});
  }
}

function createFactory(args: ComposeWebAppArgs, parent: pulumi.Resource): NodeFactory {
  const { backend, image, after, topology, balancerImage, external } = args;
  const { app, config, nodes, volumes } = backend;
  const model: ComposeNodeModel = { ...app.node!, __volumes: volumes };
  const hooks = findHooks(model.service);
  const restarts = selectRestarts(args);
  const version = pulumi
    .all([image, restarts, external && omit(external, "image")])
    .apply(([id, ...others]) => {
      const texts = others.flatMap((value) => (value ? JSON.stringify(value) : []));
      return texts.length > 0 ? [id, ...texts].join(" ") : id;
    });

  const startsAlone = firstNodeStartsAlone(backend, image);
  const firstCheck = {
    address: nodes[0].address,
    health: planHealthCheck(config, app),
    image: balancerImage,
    port: app.port,
  };
  let first: pulumi.Resource | undefined;

  return {
    version,
    // A new port alone changes no container. The port still counts here, so that spare nodes test it.
    listFixedSettings: (node) => [
      buildSingleNodeModel(app.node!, node, topology.network.name),
      app.port,
    ],
    buildInputs: (node, isSpare) =>
      buildComposeNodeInputs(node, isSpare ? withoutAddresses(model) : model, args),
    adoptsTrial: true,
    probeImage: balancerImage,
    hooks: hooks && pulumi.secret(hooks),
    visitorPath:
      app.compose &&
      planVisitorPath(app.compose, [
        topology.app.compose!.service,
        ...Object.keys(topology.config.routes),
      ]),

    create(node, options) {
      const isFirst = startsAlone !== false && !first;
      const inputs = buildComposeNodeInputs(node, model, args);
      inputs.restarts = restarts;
      if (isFirst) inputs.__first = choose(startsAlone, firstCheck, undefined);
      const before = [...options.dependsOn, ...after];
      const resource = new LabResource<ComposeNodeInputs>("ComposeNode", node.name, inputs, {
        ...options,
        // In older states, the Docker provider manages the nodes.
        aliases: [{ type: "docker:index/container:Container" }],
        // An unchanged node keeps its outputs, which an older state has in plain text. Pulumi encrypts those by itself only
        // if the whole input is secret, which would hide a new image from previews.
        additionalSecretOutputs: app.isEnvSecret ? ["service"] : undefined,
        timeoutSeconds: isFirst ? readySeconds(config, app) : undefined,
        dependsOn: first ? choose(startsAlone, [...before, first], before) : before,
        parent,
      });
      if (isFirst) first = resource;
      return resource;
    },
  };
}

/** The restart counts of the services with which the nodes restart; undefined if there are none. */
function selectRestarts({ backend, restarts }: ComposeWebAppArgs) {
  const services = backend.app.compose?.restartsWith ?? [];
  return pulumi.output(restarts).apply((counts = {}) => {
    const selected = Object.entries(counts).filter(([name]) => services.includes(name));
    return selected.length > 0 ? Object.fromEntries(selected) : undefined;
  });
}

type Condition = boolean | pulumi.Output<boolean>;

/** A conditional expression whose condition may be known only during the update. */
function choose<T>(condition: Condition, ifTrue: T, ifFalse: T): T | pulumi.Output<T> {
  const select = (isTrue: boolean) => (isTrue ? ifTrue : ifFalse);
  return typeof condition === "boolean" ? select(condition) : condition.apply(select);
}

/**
 * In a first deployment, one node starts before the others if it fills shared volumes, or if other services wait for it.
 * That can depend on the `VOLUME`s of an image that only the update builds or pulls.
 */
function firstNodeStartsAlone(backend: FoundBackend, image: pulumi.Input<string>): Condition {
  const { app, nodes, running, service, shareable } = backend;
  if (running.size > 0) return false;

  const sharesData = nodes.length > 1 && listSharedMounts(app.node!.service).length > 0;
  const isRouted = service !== "";
  const isAwaited = isRouted && app.compose?.isAwaited;
  if (sharesData || isAwaited) return true;

  const mayShareImageVolume = shareable === "all" || (shareable ?? []).length > 0;
  if (!mayShareImageVolume) return false;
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
