/** Decides when a rollout gives up on a new version that keeps crashing. */
import { NodeFailure } from "../../../lib/haproxy/protocol/control";

/** Many applications need several attempts, for example until their database has started. */
export const MAX_CRASHES = 6;
/** With stop-first, the previous version has to be back within the 30 s for which the balancer holds requests. */
const URGENT_LIMIT = { count: 2, afterMs: 10_000 };

export interface Crashes {
  count: number;
  /** Time from the first start to the last crash. */
  afterMs: number;
}

/** @param isUrgent whether the previous version is stopped, and the new one has no other service to wait for */
export function shouldGiveUp({ afterMs, count }: Crashes, isUrgent: boolean): boolean {
  if (count >= MAX_CRASHES) return true;
  return isUrgent && count >= URGENT_LIMIT.count && afterMs >= URGENT_LIMIT.afterMs;
}

/** The rollout has given up on a node, which has crashed just now. */
export class CrashLoop extends NodeFailure {
  constructor(
    readonly node: string,
    message: string,
  ) {
    super(message);
  }
}
