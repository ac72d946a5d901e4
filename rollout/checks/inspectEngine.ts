import { checkPorts } from "../../lib/checks/checkPorts";
import { planContainerGenerations } from "../../lib/checks/generations";
import {
  NO_FINDINGS,
  type DeclaredLab,
  type EngineFindings,
  type Host,
} from "../../lib/checks/host";
import { connectDocker } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { backendsOf } from "../../lib/plan/topology";
import { readUnattended } from "../../lib/pulumi/unattended";
import { commandToLeaveRollback } from "../../lib/settings/labConfig";
import { listNodesWithContainer, listRunningNodes } from "./nodes";
import { planSpares } from "./planSpares";
import { findRepairs, hasUnfinishedPush } from "./repairs";
import { listRollbackPortWarnings } from "./rollbackPort";

/**
 * Compares the declared lab with what the engine runs.
 *
 * @param hostForPorts the host, without the ports that other containers will hand over to the lab
 */
export async function inspectEngine(
  lab: DeclaredLab,
  host: Host,
  hostForPorts = host,
): Promise<EngineFindings> {
  return {
    ...NO_FINDINGS,
    problems: [...checkPorts(lab, hostForPorts), ...(await checkRollback(lab))],
    warnings: listRollbackPortWarnings(lab, host.recorded),
    portSource: lab.topology.app.currentPort?.source,
    ...findRepairs(lab, host, await host.cluster),
    // The owner may have stopped these containers on purpose.
    ...(readUnattended() && { toRestore: {} }),
    hasUnfinishedPush: !readUnattended() && hasUnfinishedPush(await host.cluster),
    generations: planContainerGenerations(lab.topology, host),
    backends: backendsOf(lab.topology).map((backend) => ({
      running: listRunningNodes(backend, host),
      nodesWithContainer: listNodesWithContainer(backend, host),
      originalContainers: [],
      spares: planSpares(lab.topology, backend, host),
    })),
  };
}

/** Checks that the engine still has the images of the version to which the user has rolled back. */
async function checkRollback({ config, topology }: DeclaredLab): Promise<string[]> {
  const images = backendsOf(topology).flatMap(({ app }) => app.image ?? []);
  const exists = await Promise.all(images.map((image) => hasImage(connectDocker(), image)));
  const missing = images.filter((_, i) => !exists[i]);
  if (missing.length === 0) return [];
  return [
    `rollback: the engine has no image ${missing.join(" and ")} any more; ` +
      "fix the current files, for example with `git revert`, and deploy them with: " +
      commandToLeaveRollback(config.stack),
  ];
}
