/** Records what the balancer reports, and adds traffic and events to the model of the site. */
import { hueOf } from "../../images/webapp/src/page";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import type { UpdateReport } from "../../lib/haproxy/protocol/update";
import type { Sample, Views, WatchReply } from "../../lib/haproxy/protocol/watch";
import { isServing } from "../../lib/haproxy/serverStatus";
import type { LabNode } from "../../lib/status/nodes";
import { isRunning } from "../../lib/status/update";
import type { LabModel } from "../site/siteModel";
import { formatHeadline, isOutage, lacksBalancer } from "../site/story";
import { tellUpdate } from "../site/updateStory";
import { HISTORY_MS, TrafficHistory } from "./history";
import type { PageData, ShownNode, Traffic } from "./pageData";
import { tracePropagation } from "./propagation";
import { Timeline } from "./timeline";
import { compareSamples, diffTrafficCounters } from "./traffic";

/** Rates are measured over this time. HAProxy may also be silent for this long, so that a reload is not an outage. */
const RATE_OVER_MS = 1500;
/** The balancer reports several times per second, and counts as down after this much silence. */
const SILENT_MS = 3000;

/** The model of the site, with what the dashboard adds to it. */
export type LiveSnapshot = Omit<LabModel, "nodes"> &
  Omit<PageData, keyof LabModel> & { nodes: (LabNode & ShownNode)[] };

function chooseTone(model: LabModel, traffic?: Traffic): PageData["tone"] {
  const { closedSince, problems, update } = model;
  // Every visitor of a closed site gets 503.
  if (problems.length > 0 || (traffic?.errors && !closedSince)) return "bad";
  if (closedSince || update?.failure) return "warning";
  return isRunning(update) ? "busy" : "good";
}

const adviseOpening = ({ closedSince, stack }: LabModel) => ({
  text: `Since ${new Date(closedSince!).toLocaleString()}, visitors get the maintenance page with the status 503.`,
  command: `npx scaling-lab open --stack ${stack}`,
});

export class Recorder {
  /** The latest report of an update. It outlasts a balancer that this update replaces. */
  report?: UpdateReport;
  private views?: Views;
  /** The samples of the last `RATE_OVER_MS`. */
  private samples: Sample[] = [];
  private lastReplyAt = Date.now();
  private disconnectedAt = 0;
  private readonly history = new TrafficHistory();
  private readonly timeline = new Timeline();
  /** Whether HAProxy sends requests to each server, and since when, by name. */
  private readonly served = new Map<string, { isUp: boolean; at: number }>();

  recordReply(reply: WatchReply): void {
    if ("views" in reply) {
      this.views = reply.views;
      this.report = reply.views.update ?? this.report;
    } else if ("sample" in reply) {
      this.recordSample(reply.sample);
    } else {
      if (reply.event.what === "update") this.report = reply.event.report;
      this.timeline.recordEvent(reply.event);
    }
  }

  /** A sample ends each round of replies, so the views are current too. */
  private recordSample(sample: Sample): void {
    this.lastReplyAt = Date.now();
    this.samples = [...this.samples.filter(({ at }) => at > sample.at - RATE_OVER_MS), sample];
    if (!sample.frontend) return;
    this.history.recordSample(sample);
    this.recordServers(sample);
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
    this.served.clear();
    this.disconnectedAt = Date.now();
    this.history.interrupt();
  }

  /** Whether the balancer's first reply may still arrive. */
  isConnecting(): boolean {
    return this.samples.length === 0 && Date.now() < this.lastReplyAt + SILENT_MS;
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
    this.timeline.recordModel(model, now, findStart);
    if (isOutage(model)) this.history.recordOutage(now);
    const isMeasured = !lacksBalancer(model);
    const { closedSince, update } = model;
    // The steps of a rollout explain its changes better.
    const hasJourneys = isMeasured && !(isRunning(update) && update.rollout);
    const nodes = model.nodes.map((node) => ({
      ...node,
      hue: hueOf(node.name),
      traffic: isMeasured ? this.measureNode(node.name) : undefined,
      journey: hasJourneys ? this.trace(node, findStart(node.name), now) : [],
    }));
    const traffic = isMeasured ? this.measure(compareSamples) : undefined;
    // A success says nothing about a later problem.
    const isStale =
      update?.state === "done" && (model.problems.length > 0 || update.endedAt! < now - HISTORY_MS);
    const { events, updates } = this.timeline.read(now);
    return {
      ...model,
      headline: closedSince && isMeasured ? "The site is closed" : formatHeadline(model),
      tone: chooseTone(model, traffic),
      closed: closedSince ? adviseOpening(model) : undefined,
      story: isStale ? undefined : tellUpdate(model),
      traffic,
      nodes: nodes.sort((a, b) => Number(!a.command) - Number(!b.command)),
      history: { until: now, ...this.history.read(now), updates },
      events,
    };
  }

  private trace({ details, name }: LabNode, changedAt: number | undefined, now: number) {
    // What a restarted balancer notices is no consequence of what the container did before.
    const container = changedAt && changedAt > this.disconnectedAt ? changedAt : undefined;
    const times = { ...this.views?.changed?.[name], container, HAProxy: this.served.get(name)?.at };
    return tracePropagation(details, times, now - HISTORY_MS);
  }

  private measureNode(name: string): Traffic | undefined {
    const find = ({ servers }: Sample) => servers.find((server) => server.name === name);
    return this.measure((before, after) => diffTrafficCounters(find(before), find(after)));
  }

  /** The current traffic, per second; undefined without two samples. */
  private measure(compare: (before: Sample, after: Sample) => Traffic): Traffic | undefined {
    const samples = this.samples.filter(({ frontend }) => frontend !== undefined);
    const first = samples[0];
    const last = samples.at(-1);
    if (!last || first.at === last.at) return undefined;
    const seconds = (last.at - first.at) / 1000;
    const { requests, errors, p95 } = compare(first, last);
    return { requests: requests / seconds, errors: errors / seconds, p95 };
  }
}
