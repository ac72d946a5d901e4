/** The traffic of the last ten minutes. A time without samples stays a gap. */
import type { Sample } from "../../lib/haproxy/protocol/watch";
import type { History, Period } from "./pageData";
import { compareSamples } from "./traffic";

export const HISTORY_MS = 600_000;
/** The time that each step of the history covers. */
const STEP_MS = 5000;
/** Two observations that are further apart say nothing about the time between them. */
const MAX_GAP_MS = 3000;

const stepOf = ({ at }: Sample) => Math.floor(at / STEP_MS);

export class TrafficHistory {
  private steps: { first: Sample; last: Sample }[] = [];
  private outages: Period[] = [];
  /** False if the counters of the next sample can belong to another HAProxy. */
  private isContinuous = false;

  /** @param measured a sample of a running HAProxy */
  recordSample(measured: Sample): void {
    const sample = { ...measured, servers: [] };
    const step = this.steps.at(-1);
    const continues = step && this.isContinuous && sample.at - step.last.at <= MAX_GAP_MS;
    if (continues) step.last = sample;
    if (!continues || stepOf(sample) > stepOf(step.first))
      this.steps.push({ first: sample, last: sample });
    this.isContinuous = true;
  }

  interrupt(): void {
    this.isContinuous = false;
  }

  recordOutage(at: number): void {
    const outage = this.outages.at(-1);
    if (outage && at - outage.to <= MAX_GAP_MS) outage.to = at;
    else this.outages.push({ from: at, to: at });
  }

  read(until: number): Pick<History, "outages" | "steps"> {
    const since = until - HISTORY_MS;
    this.steps = this.steps.filter(({ first }) => first.at >= since);
    this.outages = this.outages.filter(({ to }) => to >= since);
    return {
      steps: this.steps
        .filter(({ first, last }) => last.at > first.at)
        .map(({ first, last }) => ({
          from: first.at,
          to: last.at,
          ...compareSamples(first, last),
        })),
      outages: this.outages.map(({ from, to }) => ({ from: Math.max(from, since), to })),
    };
  }
}
