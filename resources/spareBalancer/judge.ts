/** Decides whether the nodes are healthy in a spare balancer. */
import { parseSections } from "../../lib/haproxy/configLines";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { healthOf, renderHaproxyConfig } from "../../lib/haproxy/render";
import {
  formatCheckResult,
  isInRotation,
  isServing,
  type ServerStatus,
} from "../../lib/haproxy/serverStatus";
import { suffixOf } from "../../lib/settings/nodeName";
import { formatList } from "../../lib/text/formatList";

/** A node can fail its checks for this long, and for one more interval, before the running balancer notices it too. */
const NOTICED_AFTER_MS = 3000;

/** More nodes would only repeat the cause. */
const MOST_SHOWN = 3;

/** A node has to pass one health check if it is declared, and if the running balancer has it in rotation. */
export class NodeJudge {
  private readonly passed = new Set<string>();
  /** The time at which each of the other nodes first had to pass, ms. */
  private awaitedSince = new Map<string, number>();
  private servers = new Map<string, ServerStatus>();

  constructor(private readonly declaration: Declaration) {}

  /** @returns `waiting` also for a check that times out, because the node may only be busy */
  judge(
    spare: ServerStatus[],
    running: ServerStatus[],
    now: number,
  ): "passed" | "failed" | "waiting" {
    const { nodes, settings } = this.declaration;
    this.servers = new Map(spare.map((server) => [server.name, server]));
    for (const { name } of spare.filter(isServing)) this.passed.add(name);
    const inRotation = running.filter(isInRotation).map(({ name }) => name);
    const awaited = nodes.filter(({ name }) => inRotation.includes(name) && !this.passed.has(name));
    this.awaitedSince = new Map(
      awaited.map(({ name }) => [name, this.awaitedSince.get(name) ?? now]),
    );
    if (awaited.length === 0) return "passed";

    const hasFailed = ([name, since]: [string, number]) =>
      !/^INI$|TOUT$/.test(this.servers.get(name)?.check ?? "") &&
      now - since > NOTICED_AFTER_MS + (healthOf(settings, name).intervalMs ?? 0);
    return [...this.awaitedSince].some(hasFailed) ? "failed" : "waiting";
  }

  /** Names the nodes that have not passed, with their last health checks. */
  explain(): string {
    const names = [...this.awaitedSince.keys()];
    const results = names.slice(0, MOST_SHOWN).map((name) => {
      const server = this.servers.get(name);
      const result = server && formatCheckResult(server, this.findPath(name));
      return `  ${name}: ${result ?? "it is not in the backend"}`;
    });
    const verbs = names.length > 1 ? "serve now, but fail" : "serves now, but fails";
    return [`${formatList(names)} ${verbs} the health check there:`, ...results].join("\n");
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
