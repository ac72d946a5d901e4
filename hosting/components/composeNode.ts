/** Nodes that Docker Compose runs through plugins/lab: all that are not based on the lab's image. */
import * as pulumi from "@pulumi/pulumi";
import type { Images } from "../../components/images";
import type { Site } from "../../components/site";
import type { Restarts } from "../compose/changes";
import { mapValues, omit } from "../compose/model";
import { describeNode, findHooks, type NodeModel } from "../compose/nodeModel";
import { isLabelled } from "../compose/webService";
import { isScratch, listShared } from "../compose/sharedData";
import { listImageVolumes } from "../compose/anonymousVolumes";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { PROJECT_LABEL, ROLE_LABEL } from "../../lib/engine/labels";
import { completeHealth } from "../../lib/haproxy/proxySettings";
import { readySeconds } from "../../rollout/readySeconds";
import type { Marks } from "../resources/composeNode";
import { LabResource } from "../../plugins/labResource";
import type { Runner } from "../../rollout/resources";
import { hideValues } from "./hideValues";

/** What the application gets from other resources of the user's program. */
export interface Given {
  /** Id of its image. */
  image: pulumi.Output<string>;
  environment: pulumi.Output<Record<string, string>>;
  /** Names of more networks of the nodes. */
  networks: pulumi.Output<string[]>;
  /** Content of files in /run/secrets, by their names. */
  secrets: pulumi.Output<Record<string, string>>;
  /** Names of volumes, by their paths in a node. */
  volumes: Record<string, pulumi.Input<string>>;
}

/** What the nodes of all services share. */
export interface Shared {
  images: Images;
  /** How often the services were replaced after which nodes have to start again. */
  restarts?: pulumi.Input<Restarts>;
  given?: Given;
}

/** @param after what has to be complete before a node starts */
export function runByCompose(
  site: Site,
  { app, config, nodes, running, service, shareable, volumes }: Site["backends"][number],
  image: pulumi.Input<string>,
  { given, images, restarts }: Shared,
  after: pulumi.Resource[],
): Runner {
  const { network } = site.topology;
  const model: NodeModel = { ...app.node!, __volumes: volumes };
  const needed = app.compose?.restartsWith ?? [];
  const counts = pulumi.output(restarts).apply((it = {}) => {
    const own = Object.entries(it).filter(([name]) => needed.includes(name));
    return own.length > 0 ? Object.fromEntries(own) : undefined;
  });
  // The first node alone fills empty volumes, and serves the services that wait for it.
  const sharesData = nodes.length > 1 && listShared(model.service).length > 0;
  const [{ address }] = nodes;
  const isAwaited = service !== "" && app.compose?.isAwaited;
  const mayShareImageVolume = shareable === "all" || (shareable ?? []).length > 0;
  const isAlways = sharesData || isAwaited;
  const mayStartAlone = running.size === 0 && (isAlways || mayShareImageVolume);
  // Only the update knows an image that it builds or pulls.
  const ifAlone = <T>(value: T, otherwise: T): T | pulumi.Output<T> =>
    isAlways
      ? value
      : pulumi
          .output(image)
          .apply((id) => listImageVolumes(model.service, id))
          .apply((paths) => (paths.every(isScratch) ? otherwise : value));
  // The balancer's image makes this health check, because there is no balancer yet.
  const check = { address, health: completeHealth(app.health), image: images.ha, port: app.port };
  const hooks = findHooks(model.service);
  let first: pulumi.Resource | undefined;
  return {
    version: pulumi.all([image, counts, given && omit(given, "image")]).apply(([id, ...more]) => {
      const texts = more.flatMap((it) => (it ? JSON.stringify(it) : []));
      return texts.length > 0 ? [id, ...texts].join(" ") : id;
    }),
    // With another port, the containers stay. The spare nodes show whether the application answers there.
    settingsOf: (node) => [describeNode(app.node!, node, network.name), app.port],
    describe: (node, isSpare) =>
      describeComposeNode(site, node, image, isSpare ? withoutAddresses(model) : model, given),
    adoptsTrial: true,
    probeImage: images.ha,
    hooks: hooks && pulumi.secret(hooks),
    create(node, { tried }, { dependsOn, parent }) {
      const marks: Marks = {
        restarts: counts,
        ...(tried && { __digest: tried.apply((it) => it[node.name]) }),
        ...(mayStartAlone && !first && { __first: ifAlone(check, undefined) }),
      };
      const described = describeComposeNode(site, node, image, model, given);
      const before = [...dependsOn, ...after];
      const resource = new LabResource(
        "ComposeNode",
        node.name,
        site,
        { ...described, ...marks },
        {
          // Earlier versions created the nodes with Docker's plugin.
          aliases: [{ type: "docker:index/container:Container" }],
          seconds: marks.__first && readySeconds(config, app),
          dependsOn: first ? ifAlone([...before, first], before) : before,
          parent,
        },
      );
      if (mayStartAlone) first ??= resource;
      return resource;
    },
  };
}

export function describeComposeNode(
  { labels, topology }: Site,
  member: ContainerPlan,
  image: pulumi.Input<string>,
  model: NodeModel,
  given?: Given,
) {
  const { compose } = topology.app;
  const described = describeNode(model, member, topology.network.name);
  const { name: project, service, configs, ...parts } = described;
  return {
    ...parts,
    ...(given && {
      networks: add(parts.networks, given.networks, (name) => ({ name, external: true })),
      volumes: mapValues(parts.volumes ?? {}, ({ name: path }) => {
        return { name: given.volumes[path], external: true };
      }),
    }),
    name: member.containerName,
    service: {
      // The environment in a compose file can have passwords.
      ...(compose ? hideValues({ service }).service : service),
      ...(given && {
        environment: given.environment.apply((own) => ({ ...service.environment, ...own })),
        networks: add(service.networks, given.networks, () => ({})),
        // The names of the files are no secret.
        configs: pulumi
          .unsecret(given.secrets)
          .apply((files) =>
            Object.keys(files).map((name) => ({ source: name, target: `/run/secrets/${name}` })),
          ),
      }),
      image,
    },
    configs: pulumi.secret<unknown>(
      given?.secrets.apply((files) => mapValues(files, (content) => ({ content }))) ?? configs,
    ),
    labels: [
      ...labels,
      { label: ROLE_LABEL, value: member.role },
      ...(compose ? [{ label: PROJECT_LABEL, value: compose.model.name }] : []),
      // Traefik finds the relay instead.
      ...(compose?.hasCallers && member.role === "backend" && isLabelled(service)
        ? [{ label: "traefik.enable", value: "false" }]
        : []),
    ],
    __service: member.name,
    __project: project,
    __folder: compose?.folder ?? "/",
  };
}

/** @param describe what the part has of a network */
const add = (
  present: object | undefined,
  names: pulumi.Output<string[]>,
  describe: (name: string) => object,
) =>
  names.apply((all) => ({
    ...present,
    ...Object.fromEntries(all.map((name) => [name, describe(name)])),
  }));

/** The only node of a compose file can have fixed addresses. A spare node runs at the same time. */
function withoutAddresses({ service, ...model }: NodeModel): NodeModel {
  const networks = mapValues(service.networks ?? {}, (it) => ({ aliases: it?.aliases }));
  return { ...model, service: { ...omit(service, "mac_address"), networks } };
}
