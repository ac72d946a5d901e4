import type { PropagationStop, ShownNode, Traffic } from "../pageData";
import { byId, drawList, element, formatErrors, formatRequests } from "./dom";

const PARTS: Record<string, string> = { cfg: "haproxy.cfg" };
const KINDS: Record<string, string> = {
  spare: "spare",
  manual: "manually added",
  parked: "parked",
};
/** With more nodes, the cards would fill several screens. */
const MAX_NODES_WITH_JOURNEY = 8;

/** A part of the site that has noticed the last change of a node, and when. */
const renderStop = ({ part, says, after }: PropagationStop) =>
  element(
    "li",
    `${PARTS[part] ?? part}: ${says === "-" ? "no" : says} `,
    element("span", `+${(after / 1000).toFixed(2)} s`),
  );

function formatRate(traffic?: Traffic): string {
  if (!traffic) return "not measured";
  const { errors, requests } = traffic;
  return errors > 0 ? formatErrors(errors) : formatRequests(requests);
}

function formatVersion({ commit, version }: ShownNode): string {
  if (version === "-") return "no container";
  return commit ? `commit ${commit}` : `image ${version}`;
}

function renderNode(node: ShownNode, hasJourney: boolean): HTMLElement {
  const { address, age, command, hue, journey, kind = "", name, reason, state } = node;
  const tags = [
    age && element(`span.tag.${age}`, `${age} version`),
    KINDS[kind] && element("span.tag", KINDS[kind]),
  ];
  const item = element(
    "li",
    element("p", element("b", name), " ", element(`span.state.${state}`, state)),
    element("p.soft", element("span", address), " ", element("span", formatRate(node.traffic))),
    element("p.soft", element("span", formatVersion(node))),
  );
  const shownTags = tags.filter((tag) => tag instanceof HTMLElement);
  if (shownTags.length > 0) item.append(element("p.tags", ...shownTags));
  // The list of problems has the reason of a problem.
  if (reason && !command) item.append(element("p.soft", reason));
  if (hasJourney && journey.length > 0) item.append(element("ol", ...journey.map(renderStop)));
  item.style.setProperty("--hue", String(hue));
  item.classList.add(
    ...[command && "problem", kind, age].filter((name): name is string => Boolean(name)),
  );
  return item;
}

export function drawNodes(nodes: ShownNode[]): void {
  const hasJourney = ({ command, kind }: ShownNode) =>
    nodes.length <= MAX_NODES_WITH_JOURNEY || Boolean(command) || kind === "manual";
  byId("journeys").hidden = !nodes.some((node) => hasJourney(node) && node.journey.length > 0);
  drawList("nodes", nodes, (node) => renderNode(node, hasJourney(node)));
}
