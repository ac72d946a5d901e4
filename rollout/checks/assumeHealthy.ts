import { NO_FINDINGS, type DeclaredLab, type EngineFindings } from "../../lib/checks/host";
import { backendsOf, type Backend } from "../../lib/plan/topology";
import type { StackState } from "../../lib/state/stackState";
import { listNodesWithContainer, listRunningNodes } from "./nodes";
import { findOrder, planSpares } from "./planSpares";

/**
 * The findings of `review`, which has no engine to inspect: every recorded container runs and serves.
 *
 * @param findChosenOrder the update order that the user has chosen for a service, if any
 */
export function assumeHealthy(
  { topology }: DeclaredLab,
  recorded: StackState,
  findChosenOrder = findOrder,
): EngineFindings {
  const containers = [...recorded.labels.keys()].map((name) => {
    return { name, own: true, state: "running", ports: [] };
  });
  const backends = backendsOf(topology).map((backend) => {
    const spares = planSpares(topology, backend, { containers });
    if (!spares.inPlace && dependsOnImageVolume(backend) && !findChosenOrder(backend)) {
      spares.warning ??=
        "if the image declares a VOLUME, the node stops before its new version starts";
    }
    return {
      running: listRunningNodes(backend, { containers }),
      nodesWithContainer: listNodesWithContainer(backend, { containers }),
      originalContainers: [],
      spares,
    };
  });
  return { ...NO_FINDINGS, backends };
}

/** Only a node's container shows the volumes of its image. */
const dependsOnImageVolume = (backend: Backend) =>
  backend.nodes.length === 1 && backend.app.rollout !== undefined;
