/** Finds edits of haproxy.cfg that HAProxy accepts, but that cannot do what their author expects. */
import { parseSections } from "../haproxy/configLines";
import { matchNodes } from "../haproxy/needsReload";
import { splitServerLines, type ServerLine } from "../haproxy/serverLines";
import { TEMPLATE } from "../haproxy/templateLines";
import { formatSet } from "../settings/hints";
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
  const isOn = (on: string, off: string) => options.lastIndexOf(on) > options.lastIndexOf(off);
  const reason = "but an update waits until each node has passed a health check";
  if (isOn("disabled", "enabled")) {
    return `haproxy.cfg: the server ${name} is \`disabled\`, ${reason}; to send it no new visitors, use \`weight 0\``;
  }
  if (isOn("check", "no-check")) return undefined;
  return `haproxy.cfg: the server ${name} lacks the option \`check\`, ${reason}; restore \`default-server check\` above the servers`;
}

/** @param text the rendered haproxy.cfg */
export function listTemplateWarnings(text: string): string[] {
  const sections = parseSections(text);
  const warnings: string[] = [];
  const statements = sections.find(({ name }) => name === "nodes")?.statements ?? [];
  const cookies = statements.filter(([word]) => word === "cookie").map((words) => words.join(" "));
  const last = cookies.at(-1) ?? "";
  // The last line wins. Custom rules come after the built-in one.
  if (last !== cookies[0] && last === "cookie SERVERID insert indirect nocache httponly dynamic") {
    warnings.push(
      `${TEMPLATE}: the built-in sticky cookie overrides \`${cookies[0]}\`. To use your cookie, run:\n` +
        `  ${formatSet("stickySessions", false)}`,
    );
  }
  if (!sections.some(({ name }) => name === "localnodes")) {
    warnings.push(
      `${TEMPLATE}: the frontend is no longer named localnodes. The live page then counts no visitors, and ` +
        "an update just after a reload can lose requests. Restore the name.",
    );
  }
  return warnings;
}
