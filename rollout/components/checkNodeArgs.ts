/** Checks the arguments of the lab's nodes, which users edit, against what a rollout can do with them. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { listUnknownProperties, type Inputs } from "../../lib/provider/containers/properties";
import { formatSet } from "../../lib/settings/hints";
import { formatList } from "../../lib/text/formatList";

/**
 * Warns about each argument that ../resources/starter.ts leaves out of a spare node.
 *
 * @throws pulumi.RunError if a rollout would not find the node's container
 */
export function checkNodeArgs(
  node: ContainerPlan,
  buildArgs: (node: ContainerPlan) => docker.ContainerArgs,
  resource: pulumi.Resource,
): void {
  // The plan of a spare node has no ports.
  const args = buildArgs({ ...node, ports: [] });
  if (args.name !== node.containerName) {
    throw new pulumi.RunError(
      `components/webapp.ts: the name of ${node.name} must stay ${node.containerName}, because updates find the ` +
        `container by it; to rename all containers: ${formatSet("namePrefix", "PREFIX")}`,
    );
  }
  // One argument at a time, because a preview may not know some of them, such as the image.
  for (const [name, input] of Object.entries(args)) {
    pulumi
      .output<Partial<docker.ContainerArgs>>({ [name]: input as unknown })
      .apply(async (argument) => {
        const omitted = formatList(listOmitted(argument));
        if (!omitted) return;
        await pulumi.log.warn(
          `components/webapp.ts: spare nodes cannot get ${omitted}, so an update checks and serves a new version without that`,
          resource,
        );
      });
  }
}

function listOmitted(inputs: Partial<Inputs>): string[] {
  const hasHostPort = inputs.ports?.some(({ external }) => external);
  return [...listUnknownProperties(inputs), ...(hasHostPort ? ["ports with `external`"] : [])];
}
