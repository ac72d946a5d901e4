import { styleText } from "node:util";
import { formatClosedNotice } from "../lib/haproxy/protocol/control";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import { compareNames } from "../lib/text/compareNames";
import { command, STACK } from "./cli/command";
import { UsageError } from "./cli/usageError";
import { EVERY_KIND } from "./cli/scope";
import { receivesRequests } from "./site/nodeState";
import { formatProblem, reportInterruption, type LabModel, type LabNode } from "./site/siteModel";
import { followLab, readModel } from "./site/observe";
import { warnAboutRedirectedChecks } from "./site/redirectedChecks";
import { wasInterrupted } from "./stack/lock";
import type { Stack } from "./stack/stack";
import { formatTable } from "./cli/table";

const COULD_NOT_READ = 3;
const ROLLBACK_NOTE = "The site stays on an earlier version. To deploy the application again:\n  ";

function colourOf({ command, state }: LabNode) {
  if (command) return "red";
  return state === "serving" ? "green" : "dim";
}

/** One line for each reason why nodes do not serve, for the reasons that are not reported as problems. */
function formatWaiting({ balancers, nodes, stack }: LabModel): string[] {
  const names = new Map<string, string[]>();
  for (const { command, details, name, reason, state } of [...balancers, ...nodes]) {
    // The hint below would not help: no update starts a manually added node.
    const isStoppedManualNode = state === "stopped" && details.declared === "by hand";
    if (command || ["serving", "running"].includes(state) || isStoppedManualNode) continue;
    const text = reason ? `${state}, because ${reason}` : state;
    names.set(text, [...(names.get(text) ?? []), name]);
  }
  const help = `If an update is running, wait. Otherwise run:\n  npx pulumi up --stack ${stack}`;
  return [...names].map(([text, nodes]) => `${nodes.join(", ")}: ${text}. ${help}`);
}

function format(stack: Stack, model: LabModel, hasDetails: boolean): string {
  const { balancers, closedSince, nodes, services = [], problems } = model;
  const allNodes = [...balancers, ...nodes];
  const known = new Set(nodes.flatMap(({ details }) => Object.keys(details)));
  const parts = [...known].filter((part) => hasDetails || part === "engine");
  const [header, ...rows] = formatTable(
    ["node", "state", "version", "address", ...parts],
    allNodes.map(({ name, state, version, address, details }) => [
      name,
      state,
      version,
      address,
      ...parts.map((part) => details[part] ?? "-"),
    ]),
  );
  const serving = nodes.filter(receivesRequests).length;
  const count = `${serving} of ${nodes.length} nodes serve.`;
  const waiting = formatWaiting(model);
  const lines = [
    `Site of stack ${stack.name}`,
    "",
    styleText("dim", header),
    ...rows.map((row, i) => styleText(colourOf(allNodes[i]), row)),
  ];
  if (services.length > 0) {
    const serviceRows = services
      .toSorted((a, b) => compareNames(a.name, b.name))
      .map(({ name, state, version }) => [name, state, version]);
    lines.push("", ...formatTable(["service", "state", "version"], serviceRows));
  }
  const isHealthy = problems.length === 0 && waiting.length === 0;
  lines.push("", isHealthy ? styleText("green", `No problems. ${count}`) : count, ...waiting);
  if (closedSince) lines.push(formatClosedNotice(closedSince));
  if (stack.readSetting("rollback")) lines.push(ROLLBACK_NOTE + commandToLeaveRollback(stack.name));
  return [...lines, ...problems.map(formatProblem)].join("\n");
}

export default command({
  about: "Shows the nodes, and each problem with the command that helps.",
  details:
    "Exit codes: 0 all nodes serve, 1 there are problems or nodes are still starting, 3 the site could not be read.",
  supports: EVERY_KIND,
  touches: [],
  options: {
    details: { about: "what each part of the site reports about each node" },
    watch: { about: "show changes until Ctrl-C" },
    json: { about: "the same as JSON: stack, balancers, nodes, problems" },
    stack: STACK,
  },
  failed: COULD_NOT_READ,
  async run({ details, watch, json }, _operands, { chooser, catchInterruptions }) {
    if (watch && json) throw new UsageError("--json: not with --watch");
    const stack = await chooser.choose();
    if (watch) {
      const show = (model: LabModel) => {
        console.clear();
        console.log(format(stack, model, details));
      };
      return followLab(stack, show, catchInterruptions(["SIGINT"]));
    }
    const model = await readModel(stack, { probesPorts: true }).catch((error: Error) => {
      // The update can have ended before it had created the balancer.
      if (wasInterrupted(stack.name))
        error.message += `\n${formatProblem(reportInterruption(stack.name))}`;
      throw error;
    });
    console.log(json ? JSON.stringify(model, undefined, 2) : format(stack, model, details));
    if (!json && model.nodes.some(receivesRequests)) await warnAboutRedirectedChecks(stack);
    const isStarting = [...model.balancers, ...model.nodes].some(
      ({ state }) => state === "starting",
    );
    return model.problems.length > 0 || isStarting ? 1 : 0;
  },
});
