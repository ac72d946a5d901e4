/** Records what the balancer reports, and adds traffic and events to the model of the site. */
import { hueOf } from "../../images/webapp/src/page";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import type { ApplyEvent, Sample, Views, WatchReply } from "../../lib/haproxy/protocol/watch";
import { formatNodeState, type LabModel, type LabNode } from "../site/siteModel";
import { tracePropagation, type PropagationStop } from "./propagation";
import { compareSamples, diffTrafficCounters, type TrafficStats } from "./traffic";
import { isServing } from "../../lib/haproxy/serverStatus";

/** Rates are measured over this time. HAProxy may also be silent for this long, so that a reload is not an outage. */
const RATE_OVER_MS = 1500;
/** The balancer reports several times per second, and counts as down after this much silence. */
const SILENT_MS = 3000;
/** The time that each step of the history covers. */
const STEP_MS = 5000;
export const HISTORY_MS = 600_000;
const MAX_EVENTS = 40;

export interface TimelineEvent {
  /** Clock time, ms. */
  at: number;
  text: string;
  /** Changed lines of haproxy.cfg. */
  diff?: string[];
  /** The label in the charts, if an update has changed haproxy.cfg. */
  label?: string;
}

/** A step of an update, which the charts show as a vertical line. */
interface UpdateMark {
  at: number;
  label: string;
}

/** What the live page shows. */
export interface LiveSnapshot extends LabModel {
  /** Per second. */
  traffic: TrafficStats;
  /** The nodes with problems come first. `hue` is the colour of the node's own page. */
  nodes: (LabNode & TrafficStats & { hue: number; journey: PropagationStop[] })[];
  /** The last ten minutes, with clock times. There are no steps for times when HAProxy did not run. */
  history: { until: number; steps: (TrafficStats & { at: number })[]; updates: UpdateMark[] };
  /** The newest first. */
  events: TimelineEvent[];
}

/** Whether an update caused a change of haproxy.cfg, as opposed to a gossip member or a periodic check. */
function isUpdate({ cause, reason }: ApplyEvent): boolean {
  if (cause) return cause !== "members";
  // An older balancer sends only the words of its log, in which a member's name is quoted.
  return !reason.startsWith('"') && reason !== "a regular check";
}

/** Puts a change such as `+s3 -s1` into words. Empty if no server has changed. */
function formatChange(change: string, addVerb: string, removeVerb: string): string {
  const list = (sign: string) =>
    change
      .split(" ")
      .filter((word) => word.startsWith(sign))
      .map((word) => word.slice(1))
      .join(", ");
  const added = list("+");
  const removed = list("-");
  const parts = [added && `${addVerb} ${added}`, removed && `${removeVerb} ${removed}`];
  return parts.filter(Boolean).join(" and ");
}

/** A few words about a step of an update, such as "adds s3". */
function formatLabel({ cause, change }: ApplyEvent): string {
  if (cause === "certificate") return "certificate";
  // Scaling down has the cause `roll` too, but no spare nodes.
  if (cause === "roll" && /spare\d/.test(change)) return "rollout";
  const servers = formatChange(change, "adds", "removes");
  return servers || (cause === "roll" ? "rollout" : "new settings");
}

/** One sentence about a change of haproxy.cfg. */
function formatApply({ change, way: method, ms }: ApplyEvent): string {
  const servers = formatChange(change, "added", "removed");
  return `The balancer ${servers || "changed its settings"} (${method}, ${ms} ms).`;
}

const startOfStep = (at: number) => at - (at % STEP_MS);

export class Recorder {
  private views?: Views;
  /** The samples of the last `RATE_OVER_MS`. */
  private samples: Sample[] = [];
  /** The first sample of each step of the history. */
  private steps: Sample[] = [];
  private lastReplyAt = Date.now();
  /** The events by id. */
  private events = new Map<string, TimelineEvent>();
  /** The balancers and nodes of the previous snapshot, by name. */
  private previous?: Map<string, LabNode>;
  /** When each node that does not serve was added or stopped serving, by name. */
  private readonly waitingSince = new Map<string, number>();
  /** Whether HAProxy sends requests to each server, and since when, by name. */
  private readonly served = new Map<string, { isUp: boolean; at: number }>();

  /** Records one reply of the balancer. After a reconnect, the balancer repeats its events with the same ids. */
  recordReply(reply: WatchReply): void {
    this.lastReplyAt = Date.now();
    if ("views" in reply) this.views = reply.views;
    else if ("sample" in reply) {
      const { sample } = reply;
      if (sample.frontend) this.recordServers(sample);
      const recent = this.samples.filter(({ at }) => at > sample.at - RATE_OVER_MS);
      this.samples = [...recent, sample];
      const startsStep = startOfStep(sample.at) > (this.steps.at(-1)?.at ?? 0);
      if (sample.frontend && startsStep) this.steps.push({ ...sample, servers: [] });
    } else {
      const { event } = reply;
      const { id, at } = event;
      if (event.what === "note") this.events.set(id, { at, text: event.text });
      if (event.what === "apply") {
        const text = formatApply(event);
        const label = isUpdate(event) ? formatLabel(event) : undefined;
        this.events.set(id, { at, text, diff: event.diff, label });
      }
    }
  }

  private recordServers({ at, servers }: Sample): void {
    const byName = new Map(servers.map((server) => [server.name, server]));
    for (const name of new Set([...byName.keys(), ...this.served.keys()])) {
      const server = byName.get(name);
      const isUp = isServing(server);
      const last = this.served.get(name);
      if (last?.isUp === isUp) continue;
      // The first sample shows changes that happened before the connection was opened.
      const ageMs = last ? 0 : 1000 * (server?.unchangedFor ?? 0);
      this.served.set(name, { isUp, at: at - ageMs });
    }
  }

  /** Discards the current data when the connection closes, because it may be stale, for example after a restart. */
  discardCurrent(): void {
    this.lastReplyAt = 0;
    this.samples = [];
  }

  /** Whether the balancer's first reply may still arrive. */
  isConnecting(): boolean {
    return this.views === undefined && Date.now() < this.lastReplyAt + SILENT_MS;
  }

  /** The balancer's view of the nodes; undefined if the balancer does not respond. */
  readCluster(): ClusterView | undefined {
    if (this.views === undefined || Date.now() > this.lastReplyAt + SILENT_MS) return undefined;
    const last = this.samples.findLast(({ frontend }) => frontend !== undefined);
    return { ...this.views, servers: last?.servers };
  }

  /**
   * Builds a snapshot, and records how the model differs from the previous one as events.
   *
   * @param findStart when the container of a node started or stopped, ms
   */
  buildSnapshot(
    model: LabModel,
    findStart: (name: string) => number | undefined = () => undefined,
  ): LiveSnapshot {
    const now = Date.now();
    const current = new Map([...model.balancers, ...model.nodes].map((node) => [node.name, node]));
    for (const name of new Set([...current.keys(), ...(this.previous?.keys() ?? [])])) {
      const before = this.previous?.get(name);
      const text = this.recordChange(name, before, current.get(name), now, findStart(name));
      if (this.previous && text) this.events.set(`${now} ${name}`, { at: now, text });
    }
    this.previous = current;
    const nodes = model.nodes.map((node) => {
      const find = ({ servers }: Sample) => servers.find(({ name }) => name === node.name);
      const traffic = this.measure((before, after) =>
        diffTrafficCounters(find(before), find(after)),
      );
      const { name } = node;
      const times = {
        ...this.views?.changed?.[name],
        container: findStart(name),
        HAProxy: this.served.get(name)?.at,
      };
      const journey = tracePropagation(node.details, times, now - HISTORY_MS);
      return { ...node, ...traffic, hue: hueOf(name), journey };
    });
    return {
      ...model,
      traffic: this.measure(compareSamples),
      nodes: nodes.sort((a, b) => Number(!a.command) - Number(!b.command)),
      ...this.drawHistory(startOfStep(now)),
    };
  }

  private drawHistory(until: number): Pick<LiveSnapshot, "history" | "events"> {
    const isRecent = ({ at }: { at: number }) => at >= until - HISTORY_MS;
    this.steps = this.steps.filter(isRecent);
    const steps = this.steps.slice(1).flatMap((sample, i) => {
      const before = this.steps[i];
      const at = startOfStep(before.at);
      const isGap = sample.at > at + 2 * STEP_MS;
      return isGap ? [] : { at, ...compareSamples(before, sample) };
    });
    const sorted = [...this.events].sort(([, a], [, b]) => b.at - a.at);
    this.events = new Map(sorted.filter(([, event], i) => i < MAX_EVENTS || isRecent(event)));
    const events = [...this.events.values()];
    const updates = events
      .filter(isRecent)
      .flatMap(({ at, label }) => (label ? { at, label } : []));
    return {
      history: { until, steps, updates },
      events: events.slice(0, MAX_EVENTS),
    };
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
    return seconds > 0 ? `${name} serves after ${seconds.toFixed(1)} s.` : `${name} serves.`;
  }

  /** The current traffic, per second. */
  private measure(compare: (before: Sample, after: Sample) => TrafficStats): TrafficStats {
    const samples = this.samples.filter(({ frontend }) => frontend !== undefined);
    const first = samples[0];
    const last = samples.at(-1);
    if (!last || first.at === last.at) return { requests: 0, errors: 0 };
    const seconds = (last.at - first.at) / 1000;
    const { requests, errors, p95 } = compare(first, last);
    return { requests: requests / seconds, errors: errors / seconds, p95 };
  }
}
