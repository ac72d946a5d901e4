/** Reads what a service of a compose file says about its updates. */
import type { RolloutHints } from "../../lib/plan/app";
import { readDuration } from "../../lib/text/duration";
import type { ComposeNodeModel } from "./nodeModel";
import { listWritable } from "./sharedData";

/** The part of a service's `healthcheck` that says how long the service may need for its start. */
interface ServiceCheck {
  disable?: boolean;
  test?: string[];
  start_period?: string;
  interval?: string;
  retries?: number;
}

export function readRolloutHints(node: ComposeNodeModel): RolloutHints {
  const { deploy, healthcheck } = node.service;
  return {
    order: deploy?.update_config?.order,
    startSeconds: healthcheck ? countStartSeconds(healthcheck) : 0,
    writableMounts: listWritable(node.service, node),
  };
}

/** Seconds until Docker marks a container as unhealthy if it never passes its health check. */
function countStartSeconds({ disable, test, ...check }: ServiceCheck): number {
  if (disable || test?.[0] === "NONE") return 0;
  const { start_period = "0s", interval = "30s", retries = 3 } = check;
  return Math.ceil(readDuration(start_period) + retries * readDuration(interval));
}
