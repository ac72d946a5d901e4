/** The provider's side of components/progress.ts. */
import type { ProviderFunction } from "../lib/provider/resourceType";
import { PROGRESS, type ProgressRequest } from "../rollout/inputs";
import { progressOf, UpdateProgress } from "../rollout/resources/progress";
import { checkSite } from "./checkSite";

/** @param findLocalTask returns the container of a Swarm's service on the connected engine */
export function defineProgress(
  findLocalTask: (service: string) => Promise<string | undefined>,
): Record<string, ProviderFunction<ProgressRequest>> {
  return {
    async [PROGRESS.begin](request, context) {
      const { balancer, isOnSwarm } = request;
      const findBalancer = async () => (isOnSwarm ? findLocalTask(balancer) : balancer);
      UpdateProgress.begin(request, findBalancer, context);
    },

    async [PROGRESS.complete]({ balancer }, context) {
      const progress = progressOf(balancer)!;
      progress.isComplete = true;
      if (progress.hasVerdict || progress.report.failure) return;
      // The update has left the nodes and the balancer as they were, so their problems are only warnings.
      const container = await progress.findBalancer();
      if (container) await checkSite(container, { created: [], onlyWarns: true }, context);
    },
  };
}
