/** Records how long the released version of each service took to start; see `choosePatience`. */
import { connectDocker } from "../../lib/engine/connect";
import { suffixOf } from "../../lib/settings/nodeName";
import { serviceKeyOf } from "../inputs";
import type { WaitingStages } from "./waitingStages";

/** In ms, by the name of each service's first node. */
export type StartTimes = Record<string, number>;

interface Deployment {
  /** Id of the balancer's container. */
  container: string;
  /** Container ids by node name. */
  backends: Record<string, string>;
}

/**
 * A first deployment has no rollout that measures the start. The time until the balancer found the node healthy stands
 * in, which can only be longer.
 *
 * @param healthyAt when all nodes had passed a check, on the engine's clock; older balancers do not say
 */
export async function updateStartTimes(
  stages: WaitingStages,
  { backends, container }: Deployment,
  healthyAt: number | undefined,
  last?: Deployment & { __startTimes?: StartTimes },
): Promise<StartTimes | undefined> {
  if (healthyAt === undefined) return undefined;
  const inspect = (id: string) => connectDocker().getContainer(id).inspect();
  const balancer = (await inspect(container)).Name.slice(1);
  const times: StartTimes = {};
  for (const [node, id] of Object.entries(backends)) {
    const suffix = suffixOf(node);
    if (node !== `s1${suffix}`) continue;
    const measured = stages.startTimes.get(serviceKeyOf({ balancer, __suffix: suffix }));
    const time = last?.backends[node]
      ? (measured ?? last.__startTimes?.[node])
      : healthyAt - Date.parse((await inspect(id)).State.StartedAt);
    if (time !== undefined) times[node] = time;
  }
  return times;
}
