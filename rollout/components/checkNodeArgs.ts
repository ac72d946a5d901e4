/** Checks the arguments of the lab's nodes, which users edit, against what a rollout can do with them. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import {
  findMemoryProblem,
  findSharedHostPort,
  withoutOutputs,
} from "../../lib/checks/containerArgs";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { toApi } from "../../lib/provider/containers/inputs";
import { PROPERTIES } from "../../lib/provider/containers/properties";
import { formatSet } from "../../lib/settings/hints";
import { formatList } from "../../lib/text/formatList";

const FILE = "components/webapp.ts";

/**
 * Names each argument that ../resources/starter.ts cannot give to a spare node.
 *
 * @throws pulumi.RunError if a rollout would not find a node's container, or could not start a node or a spare node
 */
export function checkNodeArgs(
  nodes: ContainerPlan[],
  buildArgs: (node: ContainerPlan) => docker.ContainerArgs,
  resource: pulumi.Resource,
): void {
  const all = nodes.map((node) => {
    // The plan of a spare node has no ports.
    const args = buildArgs({ ...node, ports: [] });
    if (args.name === node.containerName) return args;
    throw new pulumi.RunError(
      `${FILE}: the name of ${node.name} must stay ${node.containerName}, because updates find the ` +
        `container by it; to rename all containers: ${formatSet("namePrefix", "PREFIX")}`,
    );
  });

  const refused: string[] = [];
  for (const args of all) toApi(withoutOutputs(args), PROPERTIES, refused);
  if (refused.length > 0) {
    throw new pulumi.RunError(
      `${FILE}: spare nodes cannot get ${formatList([...new Set(refused)])}; if they can serve without that, ` +
        "move it from buildNodeArgs to the call of `new docker.Container`",
    );
  }

  const declared = nodes.map((node) => ({ ...withoutOutputs(buildArgs(node)), name: node.name }));
  const problem = findSharedHostPort(declared) ?? declared.map(findMemoryProblem).find(Boolean);
  if (problem) throw new pulumi.RunError(`${FILE}: ${problem}`);

  pulumi.output(all.map(({ ports }) => ports)).apply(async (lists) => {
    if (!lists.flat().some((port) => port?.external)) return;
    await pulumi.log.warn(
      `${FILE}: spare nodes cannot get ports with \`external\`, so these are closed while their node is replaced`,
      resource,
    );
  });
}
