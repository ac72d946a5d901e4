/** The inputs of a container that Docker Compose starts: a node, a spare node or a relay. */
import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { PROJECT_LABEL, ROLE_LABEL } from "../../lib/engine/labels";
import type { Topology } from "../../lib/plan/topology";
import { mapValues } from "../compose/model";
import { buildSingleNodeModel, type ComposeNodeModel } from "../compose/nodeModel";
import { isLabelled } from "../compose/webService";
import { hideValues } from "./hideValues";

/** What the application gets from other resources of your Pulumi program. */
export interface ExternalInputs {
  /** Id of the application's image. */
  image: pulumi.Output<string>;
  environment: pulumi.Output<Record<string, string>>;
  /** Names of additional networks for the nodes. */
  networks: pulumi.Output<string[]>;
  /** Content of the files in /run/secrets, by file name. */
  secrets: pulumi.Output<Record<string, string>>;
  /** Names of volumes, by mount path. */
  volumes: Record<string, pulumi.Input<string>>;
}

interface Args {
  image: pulumi.Input<string>;
  topology: Pick<Topology, "app" | "network">;
  identity: SiteIdentity;
  external?: ExternalInputs;
}

export function buildComposeNodeInputs(
  container: ContainerPlan,
  model: ComposeNodeModel,
  { image, topology, identity, external }: Args,
) {
  const { compose, isEnvSecret } = topology.app;
  const {
    name: project,
    service,
    configs,
    ...parts
  } = buildSingleNodeModel(model, container, topology.network.name);
  // Traefik has to route to the relay, not to the nodes.
  const isHiddenFromTraefik =
    compose?.needsRelay && container.role === "backend" && isLabelled(service);
  return {
    ...parts,
    ...(external && {
      networks: addNetworks(parts.networks, external.networks, (name) => ({
        name,
        external: true,
      })),
      volumes: mapValues(parts.volumes ?? {}, ({ name: path }) => ({
        name: external.volumes[path],
        external: true,
      })),
    }),
    name: container.containerName,
    service: {
      // The environment in a compose file can contain passwords.
      ...(compose ? hideValues({ service }).service : service),
      ...(isEnvSecret && { environment: mapValues(service.environment ?? {}, pulumi.secret) }),
      ...(external && {
        environment: external.environment.apply((added) => ({ ...service.environment, ...added })),
        networks: addNetworks(service.networks, external.networks, () => ({})),
        // The names of the files are not secret.
        configs: pulumi
          .unsecret(external.secrets)
          .apply((files) =>
            Object.keys(files).map((name) => ({ source: name, target: `/run/secrets/${name}` })),
          ),
      }),
      image,
    },
    configs: pulumi.secret<unknown>(
      external?.secrets.apply((files) => mapValues(files, (content) => ({ content }))) ?? configs,
    ),
    labels: [
      ...identity.labels,
      { label: ROLE_LABEL, value: container.role },
      ...(compose ? [{ label: PROJECT_LABEL, value: compose.model.name }] : []),
      ...(isHiddenFromTraefik ? [{ label: "traefik.enable", value: "false" }] : []),
    ],
    __service: container.name,
    __project: project,
    __folder: compose?.folder ?? "/",
  };
}

/** @param entryOf the value for an added network */
function addNetworks(
  networks: object | undefined,
  added: pulumi.Output<string[]>,
  entryOf: (name: string) => object,
) {
  return added.apply((names) => ({
    ...networks,
    ...Object.fromEntries(names.map((name) => [name, entryOf(name)])),
  }));
}
