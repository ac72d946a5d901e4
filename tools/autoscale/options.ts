/** The options of `npx scaling-lab autoscale`. */
import { expectSubnet, planAddresses } from "../../lib/settings/addressPlan";
import { formatSet } from "../../lib/settings/hints";
import { UsageError } from "../cli/usageError";
import { parseIntOption } from "../cli/parseIntOption";
import type { ScalingRule } from "./decide";

/**
 * Parses and validates the options.
 *
 * @param config the deployed settings of the stack
 * @throws UsageError with the option, its value and what is allowed
 */
export function parseScalingRule(
  values: Partial<Record<"min" | "max" | "target" | "window", string>>,
  config: { nodeCapacity: number; subnet: string },
): ScalingRule {
  const maxNodes = expectSubnet(config.subnet) ? 1 : planAddresses(config.subnet).mostNodes;
  const max = parseIntOption("max", values.max, 1, maxNodes);
  const min = parseIntOption("min", values.min, 1, max);
  const targetText = values.target ?? "0.7";
  const target = Number(targetText);
  if (!(target > 0 && target <= 1)) {
    throw new UsageError(`--target: got ${targetText}, expected a number above 0 and at most 1`);
  }
  if (config.nodeCapacity === 0) {
    throw new UsageError(
      "nodeCapacity: got 0, expected the number of requests that one node handles at the same time; " +
        `set it with: ${formatSet("nodeCapacity", 50, { deploys: true })}`,
    );
  }
  const windowMs = 1000 * parseIntOption("window", values.window ?? "60", 1, 86_400);
  return { min, max, target, capacity: config.nodeCapacity, windowMs };
}
