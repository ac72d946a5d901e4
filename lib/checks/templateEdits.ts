/** Finds edits of haproxy.cfg with which an update cannot succeed. These checks need no HAProxy. */
import { parseSections } from "../haproxy/configLines";
import { matchNodes } from "../haproxy/needsReload";
import { splitServerLines, type ServerLine } from "../haproxy/serverLines";
import { isOn } from "../haproxy/serverOptions";
import { TEMPLATE } from "../haproxy/templateLines";
import { suffixOf } from "../settings/nodeName";

/**
 * Finds the first node for whose health check an update would wait in vain.
 *
 * @param text the rendered haproxy.cfg
 */
export function findServerProblem(text: string, nodes: string[]): string | undefined {
  const { servers } = splitServerLines(text, matchNodes(nodes));
  return nodes.map((name) => explainServer(name, servers.get(name))).find(Boolean);
}

function explainServer(name: string, server?: ServerLine): string | undefined {
  if (!server) {
    return `haproxy.cfg: \`backend nodes${suffixOf(name)}\` has no server named ${name}; in ${TEMPLATE}, each node needs a line that begins with \`server {{name}}\``;
  }
  const { isConditional, options } = server;
  // What only HAProxy can evaluate counts as working.
  if (isConditional || options.some((word) => word.includes("$"))) return undefined;
  const reason = "but an update waits until each node has passed a health check";
  if (isOn(server, "disabled", "enabled")) {
    return `haproxy.cfg: the server ${name} is \`disabled\`, ${reason}; to send it no new visitors, use \`weight 0\``;
  }
  if (isOn(server, "check")) return undefined;
  return `haproxy.cfg: the server ${name} lacks the option \`check\`, ${reason}; restore \`default-server check\` above the servers`;
}

/** Git's markers around a conflict. `=======` alone is no certain sign of one. */
const CONFLICT_MARKER = /^[ \t]*(<{7}|>{7})/;

/** @returns the index of the first line that has a marker of a merge conflict; -1 if there is none */
export const findConflictMarker = (text: string): number =>
  text.split("\n").findIndex((line) => CONFLICT_MARKER.test(line));

/** A `use-server` above the built-in ones would send a canary's requests to an old node, whose responses then count for it. */
export function findEarlyUseServer(text: string): string | undefined {
  for (const { name, statements } of parseSections(text)) {
    const rules = statements.filter(([keyword]) => keyword === "use-server");
    const builtIn = rules.findIndex(([, server]) => server === "%[var(txn.successor)]");
    const early = rules
      .slice(0, Math.max(builtIn, 0))
      .find(([, server]) => !server.includes("txn.last_resort"));
    if (!early) continue;
    return (
      `haproxy.cfg: \`use-server ${early[1]}\` in \`backend ${name}\` comes before the rules of a rollout, and would falsify ` +
      `the canary check; in ${TEMPLATE}, move it below \`{{> parts/backend}}\``
    );
  }
  return undefined;
}
