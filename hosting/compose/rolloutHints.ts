/** Reads what a service of a compose file says about its updates. */
import type { RolloutHints } from "../../lib/plan/app";
import { readDuration } from "../../lib/text/duration";
import type { ComposeNodeModel } from "./nodeModel";
import { listWritable } from "./sharedData";

/** The part of a service's `healthcheck` that describes its timing. */
interface ServiceCheck {
  disable?: boolean;
  test?: string[];
  start_period?: string;
  interval?: string;
  timeout?: string;
  retries?: number;
}

export function readRolloutHints(node: ComposeNodeModel): RolloutHints {
  const { deploy, healthcheck } = node.service;
  const check = healthcheck && isEnabled(healthcheck) ? healthcheck : undefined;
  return {
    order: deploy?.update_config?.order,
    startSeconds: check ? countStartSeconds(check) : 0,
    ...(check && { checkTiming: readTiming(check) }),
    writableMounts: listWritable(node.service, node),
  };
}

const isEnabled = ({ disable, test }: ServiceCheck) => !disable && test?.[0] !== "NONE";

/** A value that the file does not set becomes 0. */
const readTiming = ({ interval = "", timeout = "" }: ServiceCheck) => ({
  interval: readDuration(interval),
  timeout: readDuration(timeout),
});

/** Seconds until Docker marks a container as unhealthy if it never passes its health check. */
function countStartSeconds(check: ServiceCheck): number {
  const { start_period = "0s", interval = "30s", retries = 3 } = check;
  return Math.ceil(readDuration(start_period) + retries * readDuration(interval));
}
