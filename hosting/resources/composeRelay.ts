import { listImagePorts } from "../../lib/engine/image";
import { isUnknown, type ResourceType } from "../../lib/provider/resourceType";
import { renderConfigs, type RelayPlan } from "../compose/relay";
import { composeNode, type ComposeNodeInputs } from "./composeNode";
import { hasMoved, removeRelay, startRelay } from "./relayAddresses";
import { reloadProxies } from "./reloadProxies";

/** See hosting/components/relay.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeRelayInputs extends ComposeNodeInputs {
  __plan: RelayPlan;
  /** Id of the image of the nodes. */
  __webImage: string;
  /** The TCP ports that this image exposes. Added by the plugin. */
  __exposed?: number[];
}

/** The relay of an application from a compose file: a container that is managed like a node, with a haproxy.cfg. */
export const composeRelay: ResourceType<ComposeRelayInputs> = {
  ...(composeNode as ResourceType<ComposeRelayInputs>),

  async check(news, olds) {
    const ports = isUnknown(news.__webImage) ? undefined : await listImagePorts(news.__webImage);
    const exposed = ports ?? olds?.__exposed ?? [];
    return { ...news, configs: renderConfigs(news.__plan, exposed), __exposed: exposed };
  },

  async apply(inputs, context) {
    const id = await startRelay(withOwnConfigNames(inputs), context);
    await reloadProxies(inputs.labels, await hasMoved(inputs, id), context);
    return { id };
  },

  delete: removeRelay,
};

/** Relays that start together share one Compose model, in which each name of a config has one content. */
function withOwnConfigNames(relay: ComposeNodeInputs): ComposeNodeInputs {
  const rename = (name: string) => `${relay.__service}-${name}`;
  const contents = Object.entries(relay.configs!).map(
    ([name, config]) => [rename(name), config] as const,
  );
  const files = relay.service.configs!.map((file) => ({ ...file, source: rename(file.source) }));
  return {
    ...relay,
    configs: Object.fromEntries(contents),
    service: { ...relay.service, configs: files },
  };
}
