/** Decides whether the nodes are healthy in a spare balancer. */
import { parseSections } from "../../lib/haproxy/configLines";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { healthOf, renderHaproxyConfig } from "../../lib/haproxy/render";
import {
  formatCheckResult,
  isDown,
  isInRotation,
  isServing,
  type ServerStatus,
} from "../../lib/haproxy/serverStatus";
import { suffixOf } from "../../lib/settings/nodeName";
import { compareNames } from "../../lib/text/compareNames";
import { formatList } from "../../lib/text/formatList";

/** A node can fail its checks for this long, and for one more interval, before the running balancer notices it too. */
const NOTICED_AFTER_MS = 3000;
/** A check that times out gets the time for this many more attempts. */
const TIMEOUTS = 3;

/** More nodes would only repeat the cause. */
const MOST_SHOWN = 3;

/** A node has to pass one health check if it is declared, and if the running balancer has it in rotation. */
export class NodeJudge {
  private readonly passed = new Set<string>();
  /** For each node that still has to pass: since when it has failed only here, ms. */
  private failingSince = new Map<string, number>();
  private servers = new Map<string, ServerStatus>();
  private running: ServerStatus[] = [];

  constructor(private readonly declaration: Declaration) {}

  judge(
    spare: ServerStatus[],
    running: ServerStatus[],
    now: number,
  ): "passed" | "failed" | "waiting" {
    const { nodes, settings } = this.declaration;
    this.running = running;
    this.servers = new Map(spare.map((server) => [server.name, this.withLastStatus(server)]));
    for (const { name } of spare.filter(isServing)) this.passed.add(name);
    const awaited = running
      .filter((server) => isInRotation(server) || this.mayBeBlocked(server))
      .filter(({ name }) => !this.passed.has(name) && nodes.some((node) => node.name === name));
    const isSlow = (name: string) => /^INI$|TOUT$/.test(this.servers.get(name)?.check ?? "");
    // A node whose check times out may only be busy, unless it keeps passing in the running balancer. Once it is down
    // there too, waiting tells no more; see busy.ts.
    const isUndecided = (server: ServerStatus) =>
      isSlow(server.name) && !isServing(server) && !isDown(server);
    const findStart = (server: ServerStatus) =>
      isUndecided(server) ? now : (this.failingSince.get(server.name) ?? now);
    this.failingSince = new Map(awaited.map((server) => [server.name, findStart(server)]));
    if (awaited.length === 0) return "passed";

    const hasFailed = ([name, since]: [string, number]) => {
      const { intervalMs = 0, timeoutMs = 0 } = healthOf(settings, name);
      const forTimeouts = isSlow(name) ? TIMEOUTS * timeoutMs : 0;
      return now - since > NOTICED_AFTER_MS + intervalMs + forTimeouts;
    };
    return [...this.failingSince].some(hasFailed) ? "failed" : "waiting";
  }

  listFailing(): string[] {
    return [...this.failingSince.keys()].sort(compareNames);
  }

  /** The failing nodes if they have all timed out in both balancers; otherwise none. */
  listTimedOut(): string[] {
    const names = this.listFailing();
    const timesOutIn = (servers: ServerStatus[]) => (name: string) =>
      servers.some((server) => server.name === name && server.check.endsWith("TOUT"));
    const both = [[...this.servers.values()], this.running];
    return both.every((servers) => names.every(timesOutIn(servers))) ? names : [];
  }

  /** Names the nodes that have not passed, with their last health checks. */
  explain(): string {
    const names = this.listFailing();
    const results = names.slice(0, MOST_SHOWN).map((name) => {
      const server = this.servers.get(name);
      const result = server && formatCheckResult(server, this.findPath(name));
      return `  ${name}: ${result ?? "it is not in the backend"}`;
    });
    const verbs = names.length > 1 ? "serve now, but fail" : "serves now, but fails";
    return [`${formatList(names)} ${verbs} the health check there:`, ...results].join("\n");
  }

  /** While the next check is under way, HAProxy reports the last result without its HTTP status and message. */
  private withLastStatus(server: ServerStatus): ServerStatus {
    const last = this.servers.get(server.name);
    if (last?.check !== server.check) return server;
    const checkStatus = server.checkStatus === "0" ? last.checkStatus : server.checkStatus;
    return { ...server, checkStatus, checkDetail: server.checkDetail || last.checkDetail };
  }

  /**
   * A check that the application cannot parse can occupy its only worker, which takes the node out of rotation in the
   * running balancer too. That must not let the change pass, unless another node of the service has passed.
   */
  private mayBeBlocked({ check, name }: ServerStatus): boolean {
    const hasPassedPeer = [...this.passed].some((other) => suffixOf(other) === suffixOf(name));
    return this.failingSince.has(name) && check.endsWith("TOUT") && !hasPassedPeer;
  }

  /** The template can request another path than the settings name. */
  private findPath(node: string): string {
    const { nodes, settings, template } = this.declaration;
    const sections = parseSections(renderHaproxyConfig(template, settings, nodes));
    const backend = sections.find(({ name }) => name === `nodes${suffixOf(node)}`);
    const request = backend?.statements.findLast(
      (words) => words[0] === "http-check" && words[1] === "send" && words.includes("uri"),
    );
    return request?.[request.indexOf("uri") + 1] ?? "of the health check";
  }
}
