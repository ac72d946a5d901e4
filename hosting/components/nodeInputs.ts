/** The inputs of a container that Docker Compose starts: a node, a spare node or a relay. */
import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { PROJECT_LABEL, ROLE_LABEL, type Label } from "../../lib/engine/labels";
import type { Topology } from "../../lib/plan/topology";
import type { Args } from "../../lib/site/labResource";
import { mapValues, type Service } from "../compose/model";
import { buildSingleNodeModel, type ComposeNodeModel } from "../compose/nodeModel";
import { isLabelled } from "../compose/webService";
import type { ComposeNodeInputs } from "../resources/composeNode";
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

interface NodeContext {
  image: pulumi.Input<string>;
  topology: Pick<Topology, "app" | "network">;
  identity: SiteIdentity;
  external?: ExternalInputs;
}

/** A rollout reads the name and extends the labels to start a spare node. */
export interface ComposeNodeArgs extends Args<ComposeNodeInputs> {
  name: string;
  labels: Label<pulumi.Input<string>>[];
}

export function buildComposeNodeInputs(
  container: ContainerPlan,
  sharedModel: ComposeNodeModel,
  { image, topology, identity, external }: NodeContext,
): ComposeNodeArgs {
  const { compose, isEnvSecret } = topology.app;
  const model = buildSingleNodeModel(sharedModel, container, topology.network.name);

  // The environment in a compose file can contain passwords.
  const service: Args<Service> = compose ? hideValues(model.service) : { ...model.service };
  service.image = image;
  if (isEnvSecret) {
    service.environment = mapValues(model.service.environment ?? {}, (value) =>
      pulumi.secret(value),
    );
  }

  const labels = [...identity.labels, { label: ROLE_LABEL, value: container.role }];
  if (compose) labels.push({ label: PROJECT_LABEL, value: compose.model.name });
  // Traefik has to route to the relay, not to the nodes.
  if (compose?.needsRelay && container.role === "backend" && isLabelled(model.service)) {
    labels.push({ label: "traefik.enable", value: "false" });
  }

  const inputs: ComposeNodeArgs = {
    ...model,
    name: container.containerName,
    service,
    configs: pulumi.secret(model.configs),
    labels,
    __service: container.name,
    __project: model.name,
    __folder: compose?.folder ?? "/",
  };
  if (!external) return inputs;

  const { environment, networks, secrets, volumes } = external;
  service.environment = environment.apply((added) => ({ ...model.service.environment, ...added }));

  service.networks = addNetworks(model.service.networks, networks, () => ({}));
  inputs.networks = addNetworks(model.networks, networks, (name) => ({ name, external: true }));

  // The model names each volume after its mount path.
  inputs.volumes = mapValues(model.volumes ?? {}, ({ name }) => ({
    name: volumes[name],
    external: true,
  }));

  // The names of the files are not secret.
  const fileNames = pulumi.unsecret(secrets).apply(Object.keys);
  service.configs = fileNames.apply((names) =>
    names.map((name) => ({ source: name, target: `/run/secrets/${name}` })),
  );
  inputs.configs = pulumi.secret(
    secrets.apply((files) => mapValues(files, (content) => ({ content }))),
  );
  return inputs;
}

/** @param entryOf the value for an added network */
function addNetworks<Entry>(
  networks: Record<string, Entry> | undefined,
  added: pulumi.Output<string[]>,
  entryOf: (name: string) => NoInfer<Entry>,
): pulumi.Output<Record<string, Entry>> {
  return added.apply((names) => {
    const all = { ...networks };
    for (const name of names) all[name] = entryOf(name);
    return all;
  });
}
