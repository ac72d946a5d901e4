/** The dashboard's list of events, and the updates in its charts. */
import type { UpdateReport } from "../../lib/haproxy/protocol/update";
import type { ApplyEvent, LabEvent } from "../../lib/haproxy/protocol/watch";
import { formatNodeState, type LabNode } from "../../lib/status/nodes";
import { assessUpdate, isRunning } from "../../lib/status/update";
import { formatList } from "../../lib/text/formatList";
import type { LabModel } from "../site/siteModel";
import { formatUpdateTitle, listRates } from "../site/updateStory";
import { HISTORY_MS } from "./history";
import type { History, TimelineEvent } from "./pageData";

const MAX_EVENTS = 40;

interface RecordedUpdate {
  report: UpdateReport;
  /** From its beginning until it was last known to run. */
  from: number;
  to: number;
  /** What it has changed in haproxy.cfg, such as `adds s3`. */
  change?: string;
}

/** Puts a change such as `+s3 -s1` into words. Empty if no server has changed. */
function formatChange(change: string, addVerb: string, removeVerb: string): string {
  const list = (sign: string) =>
    formatList(
      change
        .split(" ")
        .filter((word) => word.startsWith(sign))
        .map((word) => word.slice(1)),
    );
  const added = list("+");
  const removed = list("-");
  const parts = [added && `${addVerb} ${added}`, removed && `${removeVerb} ${removed}`];
  return parts.filter(Boolean).join(", and ");
}

/** One sentence about a change of haproxy.cfg. */
function formatApply({ change, way: method, ms }: ApplyEvent): string {
  const servers = formatChange(change, "added", "removed");
  return `The balancer ${servers || "changed its settings"} (${method}, ${ms} ms).`;
}

const replacesNodes = ({ rollout, steps }: UpdateReport) =>
  rollout !== undefined || steps.includes("replacing");

function formatLabel({ change, report }: RecordedUpdate): string {
  if (report.failure) return report.failure.kind;
  if (replacesNodes(report)) return "rollout";
  return change && change.length < 20 ? change : "update";
}

export class Timeline {
  /** By id. After a reconnect, the balancer repeats its events with the same ids. */
  private events = new Map<string, TimelineEvent>();
  /** By `startedAt`. */
  private readonly updates = new Map<number, RecordedUpdate>();
  /** The update to which the balancer's next event belongs. */
  private open?: RecordedUpdate;
  /** The balancers and nodes of the previous model, by name. */
  private previous?: Map<string, LabNode>;
  private wasUpdating = false;
  /** When each node that does not serve was added or stopped serving, by name. */
  private readonly waitingSince = new Map<string, number>();

  recordEvent(event: LabEvent): void {
    const { at, id } = event;
    if (event.what === "note") this.events.set(id, { at, text: event.text });
    else if (event.what === "update") this.recordReport(event.report, at);
    else this.recordApply(event);
  }

  private recordApply(event: LabEvent & ApplyEvent): void {
    const { at, cause, change, diff, id } = event;
    const update = this.open && at <= this.open.report.deadline ? this.open : undefined;
    // A rollout moves each node out of haproxy.cfg and back. Its steps tell that better.
    if (update && replacesNodes(update.report) && cause !== "push") return;
    if (update && event.way !== "start") update.change = formatChange(change, "adds", "removes");
    this.events.set(id, { at, text: formatApply(event), diff });
  }

  private recordReport(report: UpdateReport, at: number): void {
    const { canary, endedAt, rollout, startedAt, steps } = report;
    const update = {
      from: Math.min(startedAt, at),
      ...this.updates.get(startedAt),
      to: at,
      report,
    };
    this.updates.set(startedAt, update);
    this.open = endedAt === undefined ? update : undefined;
    const addOnce = (name: string, text: string, when = at) => {
      const id = `${startedAt} ${name}`;
      if (!this.events.has(id)) this.events.set(id, { at: when, text });
    };
    addOnce("begin", "An update began.", update.from);
    if (canary && steps.at(-1) !== "starting") {
      const rates = listRates(canary).map(({ label, rate }) => `${label}: ${rate}.`);
      addOnce(`canary ${rollout?.service}`, `Canary check. ${rates.join(" ")}`);
    }
    if (endedAt !== undefined) addOnce("end", formatUpdateTitle(assessUpdate(report, {})!));
  }

  /**
   * Records how the model differs from the previous one.
   *
   * @param findStart when the container of a node started or stopped, ms
   */
  recordModel(model: LabModel, now: number, findStart: (name: string) => number | undefined) {
    const { update } = model;
    const isByUpdate = this.wasUpdating || isRunning(update);
    this.wasUpdating = isRunning(update);
    const current = new Map([...model.balancers, ...model.nodes].map((node) => [node.name, node]));
    for (const name of new Set([...current.keys(), ...(this.previous?.keys() ?? [])])) {
      const before = this.previous?.get(name);
      const after = current.get(name);
      const text = this.recordChange(name, before, after, now, findStart(name));
      const isUnexpected = [before, after].some((node) => node?.command || node?.kind === "manual");
      if (this.previous && text && (isUnexpected || !isByUpdate)) {
        this.events.set(`${now} ${name}`, { at: now, text });
      }
    }
    this.previous = current;
    const recorded = this.updates.get(update?.startedAt ?? 0);
    if (recorded && isRunning(update)) recorded.to = now;
    // An update that was killed sends no last report.
    if (recorded && update?.state === "interrupted" && this.open) {
      recorded.report = { ...recorded.report, failure: update.failure };
      this.events.set(`${update.startedAt} end`, {
        at: recorded.to,
        text: formatUpdateTitle(update),
      });
      this.open = undefined;
    }
  }

  /** Tracks how long a node takes to serve, and returns the text of an event if its change is worth one. */
  private recordChange(name: string, before?: LabNode, after?: LabNode, now = 0, startedAt = 0) {
    if (after?.state === before?.state) return undefined;
    if (after === undefined) {
      this.waitingSince.delete(name);
      return `${name} was removed.`;
    }
    if (after.state === "running") return `${name} is running.`;
    if (after.state !== "serving") {
      if (!this.waitingSince.has(name)) this.waitingSince.set(name, now);
      // A manually added node that stops is not a problem, but it is an event.
      if (after.command || (before && after.state === "stopped")) return formatNodeState(after);
      return before ? undefined : `${name} was added.`;
    }
    // A container can exist long before it starts.
    const seconds = (now - Math.max(this.waitingSince.get(name) ?? now, startedAt)) / 1000;
    this.waitingSince.delete(name);
    // Without the balancer's view, a node can have served all the time.
    if (before?.state === "unknown") return undefined;
    return seconds > 0 ? `${name} serves after ${seconds.toFixed(1)} s.` : `${name} serves.`;
  }

  read(until: number): { events: TimelineEvent[]; updates: History["updates"] } {
    const since = until - HISTORY_MS;
    // Of two events in the same millisecond, the later one comes first too.
    const sorted = [...this.events].toSorted(([, a], [, b]) => a.at - b.at).slice(-MAX_EVENTS);
    this.events = new Map(sorted);
    for (const [key, update] of this.updates) {
      if (update.to < since && update !== this.open) this.updates.delete(key);
    }
    const updates = [...this.updates.values()]
      .filter(({ to }) => to >= since)
      .map((update) => ({
        from: Math.max(update.from, since),
        to: update.to,
        label: formatLabel(update),
      }));
    return { events: [...this.events.values()].toReversed(), updates };
  }
}
