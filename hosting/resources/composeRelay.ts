import { renderConfigs, type RelayPlan } from "../compose/relay";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { isUnknown, type ResourceType } from "../../plugins/resourceType";
import { composeNode, startNode, type ComposeNode } from "./composeNode";
import { reloadProxies } from "./reloadProxies";

/** See hosting/components/relay.ts. Pulumi does not show properties that begin with two underscores. */
interface ComposeRelay extends ComposeNode {
  __plan: RelayPlan;
  /** Id of the image of the nodes. */
  __webImage: string;
  /** The TCP ports that this image exposes. Added by the plugin. */
  __exposed?: number[];
}

/** The relay of an application from a compose file: a container that is managed like a node, with a haproxy.cfg. */
export const composeRelay: ResourceType<ComposeRelay> = {
  ...(composeNode as ResourceType<ComposeRelay>),

  async check(news, olds) {
    const ports = isUnknown(news.__webImage) ? undefined : await listExposed(news.__webImage);
    const exposed = ports ?? olds?.__exposed ?? [];
    return { ...news, configs: renderConfigs(news.__plan, exposed), __exposed: exposed };
  },

  async apply(inputs, context) {
    const id = await startNode(inputs, context);
    await reloadProxies(inputs.labels);
    return { id };
  },
};

/** @returns undefined if the image has been removed */
async function listExposed(image: string): Promise<number[] | undefined> {
  const details = await connectDocker().getImage(image).inspect().catch(ignoreNotFound);
  const ports = details && Object.keys(details.Config.ExposedPorts ?? {});
  return ports?.filter((port) => port.endsWith("/tcp")).map((port) => parseInt(port));
}
