import { styleText } from "node:util";
import { formatClosedNotice } from "../lib/haproxy/protocol/control";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import type { LabNode } from "../lib/status/nodes";
import { receivesRequests } from "../lib/status/nodeState";
import { isRunning } from "../lib/status/update";
import { compareNames } from "../lib/text/compareNames";
import { command, STACK } from "./cli/command";
import { UsageError } from "./cli/usageError";
import { EVERY_KIND } from "./cli/scope";
import { formatProblem, reportInterruption, type LabModel } from "./site/siteModel";
import { followLab, readModel } from "./site/observe";
import { warnAboutRedirectedChecks } from "./site/redirectedChecks";
import { formatHeadline, isReady } from "./site/story";
import { tellUpdate } from "./site/updateStory";
import { isUpdating, wasInterrupted } from "./stack/lock";
import type { Stack } from "./stack/stack";
import { formatTable } from "./cli/table";

const COULD_NOT_READ = 3;
const ROLLBACK_NOTE = "The site stays on an earlier version. To deploy the application again:\n  ";

/** An update that waits for its confirmation has sent no report, but holds the lock. */
const isUpdateRunning = ({ stack, update }: LabModel) => isRunning(update) || isUpdating(stack);

function colourOf({ command, state }: LabNode) {
  if (command) return "red";
  return state === "serving" ? "green" : "dim";
}

/** One line for each reason why nodes do not serve, for the reasons that are not reported as problems. */
function formatWaiting({ balancers, nodes }: LabModel): string[] {
  const names = new Map<string, string[]>();
  for (const { command, details, name, reason, state } of [...balancers, ...nodes]) {
    // The hint below would not help: no update starts a manually added node.
    const isStoppedManualNode = state === "stopped" && details.declared === "by hand";
    if (command || ["serving", "canary", "running"].includes(state) || isStoppedManualNode)
      continue;
    const text = reason ? `${state}, because ${reason}` : state;
    names.set(text, [...(names.get(text) ?? []), name]);
  }
  return [...names].map(([text, nodes]) => `${nodes.join(", ")}: ${text}.`);
}

/** What to do about the nodes of {@link formatWaiting}. Without a report, only the user knows whether an update runs. */
function formatWaitingHint({ stack, update }: LabModel): string {
  const condition = update
    ? "If that does not change,"
    : "If an update is running, wait. Otherwise";
  return `${condition} run:\n  npx pulumi up --stack ${stack}`;
}

/** The update that runs, or a last one that has not succeeded. */
function formatUpdate(model: LabModel): string[] {
  const story = tellUpdate(model);
  if (!story || story.state === "done") return [];
  const { at, notes, rates, reason, state, title } = story;
  const isCanary = state === "running" && model.update?.step === "starting";
  const details = [
    ...(isCanary ? rates.map(({ label, rate }) => `${label}: ${rate}`) : []),
    ...(reason?.split("\n") ?? []),
  ];
  return [
    "",
    styleText(model.update?.failure ? "yellow" : "cyan", title),
    ...(at ? [`It ended at ${new Date(at).toLocaleString()}.`] : []),
    ...details.map((line) => `  ${line.replace(/\p{C}/gu, "?")}`),
    ...notes,
  ];
}

function format(stack: Stack, model: LabModel, hasDetails: boolean): string {
  const { balancers, closedSince, nodes, services = [], problems } = model;
  const allNodes = [...balancers, ...nodes];
  const known = new Set(nodes.flatMap(({ details }) => Object.keys(details)));
  const parts = [...known].filter((part) => hasDetails || part === "engine");
  const [header, ...rows] = formatTable(
    ["node", "state", "version", "address", ...parts],
    allNodes.map(({ name, state, version, commit = version, age, address, details }) => [
      name,
      state,
      age ? `${commit} (${age})` : commit,
      address,
      ...parts.map((part) => details[part] ?? "-"),
    ]),
  );
  const count = `${formatHeadline(model)}.`;
  // The step of an update explains the states in the table.
  const waiting = isRunning(model.update) && model.update.step ? [] : formatWaiting(model);
  const lines = [
    `Site of stack ${stack.name}`,
    "",
    styleText("dim", header),
    ...rows.map((row, i) => styleText(colourOf(allNodes[i]), row)),
  ];
  if (services.length > 0) {
    const serviceRows = services
      .toSorted((a, b) => compareNames(a.name, b.name))
      .map(({ name, state, version, commit }) => [name, state, commit ?? version]);
    lines.push("", ...formatTable(["service", "state", "version"], serviceRows));
  }
  lines.push(...formatUpdate(model));
  const isBusy = isUpdateRunning(model);
  const isHealthy = isReady(model) && waiting.length === 0 && !model.suspended;
  lines.push("", isHealthy ? styleText("green", `No problems. ${count}`) : count, ...waiting);
  if (waiting.length > 0 && !isBusy && model.update?.state !== "interrupted") {
    lines.push(formatWaitingHint(model));
  }
  if (closedSince) lines.push(formatClosedNotice(closedSince));
  if (stack.readSetting("rollback") && !isBusy)
    lines.push(ROLLBACK_NOTE + commandToLeaveRollback(stack.name));
  return [...lines, ...problems.map(formatProblem)].join("\n");
}

/** Scripts rely on these fields, so the update's report is reduced to those that can stay as they are. */
function formatJson({ update, ...model }: LabModel): string {
  const { failure, state, step } = update ?? {};
  const shown = {
    state,
    step: state === "running" ? step : failure?.step,
    reason: failure?.reason,
  };
  return JSON.stringify({ ...model, update: update && shown }, undefined, 2);
}

export default command({
  about: "Shows the nodes, and each problem with the command that helps.",
  details:
    "Exit codes: 0 no problems, also during an update; 1 there are problems, or the site is still starting; 3 the site could not be read.",
  supports: EVERY_KIND,
  touches: [],
  options: {
    details: { about: "what each part of the site reports about each node" },
    watch: { about: "show changes until Ctrl-C" },
    json: { about: "the same as JSON: stack, balancers, nodes, problems, update" },
    stack: STACK,
  },
  failed: COULD_NOT_READ,
  async run({ details, watch, json }, _operands, { chooser, catchInterruptions }) {
    if (watch && json) throw new UsageError("--json: not with --watch");
    const stack = await chooser.choose();
    if (watch) {
      const show = (text: string) => {
        console.clear();
        console.log(text);
      };
      const onSnapshot = (model: LabModel) => show(format(stack, model, details));
      return followLab(stack, { onSnapshot, onUnreadable: show }, catchInterruptions(["SIGINT"]));
    }
    const model = await readModel(stack, { probesPorts: true }).catch((error: Error) => {
      // The update can have ended before it had created the balancer.
      if (wasInterrupted(stack.name))
        error.message += `\n${formatProblem(reportInterruption(stack.name))}`;
      throw error;
    });
    console.log(json ? formatJson(model) : format(stack, model, details));
    if (!json && model.nodes.some(receivesRequests) && !isUpdateRunning(model))
      await warnAboutRedirectedChecks(stack);
    return isReady(model) ? 0 : 1;
  },
});
