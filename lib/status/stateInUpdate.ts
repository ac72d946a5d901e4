/**
 * A running update makes containers look faulty: it drains, stops and removes them. These functions return the state of
 * a container if the update explains it, and otherwise undefined. Pure functions.
 */
import { findNameBeforeParking } from "../engine/containerName";
import { isDraining, isInRotation } from "../haproxy/serverStatus";
import { BALANCER_NAME } from "../plan/topology";
import type { LabContainer } from "./containers";
import { isLongStopped, type NodeAssessment, type NodeFacts, type SiteFacts } from "./nodeState";
import { isRunning } from "./update";

const starting = (reason: string): NodeAssessment => ({ state: "starting", reason });
const leaving = (reason: string): NodeAssessment => ({ state: "leaving", reason });
const formatTimes = (count: number) => (count === 1 ? "once" : `${count} times`);

/** For a balancer that does not serve. @param container undefined if there is none */
export function assessBalancerInUpdate(
  container: LabContainer | undefined,
  { update }: SiteFacts,
): NodeAssessment | undefined {
  if (!isRunning(update) || ["paused", "restarting"].includes(container?.state ?? ""))
    return undefined;
  if (update.work?.[BALANCER_NAME]) return starting("the update replaces it");
  // The report is gone with the old container. On a Swarm, no report names the balancer.
  const isUnknown = update.step === undefined || container?.task !== undefined;
  return isUnknown && !(container && isLongStopped(container))
    ? starting("the update may be replacing it")
    : undefined;
}

export function assessNodeInUpdate(
  facts: NodeFacts & { name: string; isOutdated: boolean },
  { cluster, update }: SiteFacts,
): NodeAssessment | undefined {
  const { container, isDeclared, isInConfig, isOutdated, name, server } = facts;
  const work = update?.work?.[name];
  const isInUse = container?.state === "running" && server && isInConfig;
  // The configurator finishes its canary check or its drain even if the update is killed.
  if (isInUse && isDraining(server)) {
    if (!server.isDrainedByRollout) return undefined;
    if (work === "starting") return { state: "canary", reason: "it gets a part of the requests" };
    return leaving("it gets no new visitors");
  }
  if (!isRunning(update)) return undefined;
  if (findNameBeforeParking(name)) {
    return { state: "stopped", reason: "it starts again if the new version fails" };
  }
  if (container?.state === "running" && !cluster?.servers) return undefined;
  if (isInUse && isInRotation(server)) {
    // A rollout turns off a check that the new version may fail.
    return work || server.status === "no check" ? { state: "serving" } : undefined;
  }
  // Swarm does not say which task it replaces next. A task that has failed is a problem in any case.
  if (container?.task && container.state === "running") {
    return starting("the update may be replacing its task");
  }
  const drained = leaving(server ? "it finishes its open requests" : "it gets no more requests");
  switch (work) {
    case "removing":
      return drained;
    case "replacing":
      if (isOutdated) return drained;
      return starting(container ? "it waits for its health check" : "it gets a new container");
    case "restoring":
      return starting("the update restores it");
    case "starting": {
      if (container && ["exited", "paused"].includes(container.state)) return undefined;
      // The update decides whether that rejects the version. Many applications need several attempts to start.
      if (container?.restartCount)
        return starting(`it has crashed ${formatTimes(container.restartCount)}`);
      return starting("it waits for its health check");
    }
    default: {
      const isAdded = !isDeclared && (container?.origin === "pulumi" || container?.isSpare);
      const isWaiting = ["created", "running"].includes(container?.state ?? "") && !server;
      return isAdded && isWaiting && !isOutdated ? starting("it waits for its turn") : undefined;
    }
  }
}
