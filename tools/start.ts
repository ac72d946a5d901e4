import { styleText } from "node:util";
import { reportedElsewhere } from "../lib/engine/errors";
import { Interruption } from "../lib/engine/spawnAsync";
import { findServer } from "../lib/engine/server";
import { formatClosedNotice } from "../lib/haproxy/protocol/control";
import { findWorkspaceFile } from "../lib/pulumi/internals/files";
import { CANARY_CAVEAT } from "../resources/outcome";
import { WITHOUT_SITE_WARNINGS } from "../resources/ownWarnings";
import { listAccessHints, detectThisComputer } from "./site/access";
import { receivesRequests } from "../lib/status/nodeState";
import { formatCount } from "./site/story";
import { formatProblem, type LabModel } from "./site/siteModel";
import { readModel } from "./site/observe";
import { warnAboutRedirectedChecks } from "./site/redirectedChecks";
import { tryVisitorPaths } from "./site/visitorPaths";
import { repair } from "./repair";
import { readKind } from "./stack/kind";
import { requireOnlySite } from "./stack/onlySite";
import { runPulumi } from "./stack/runPulumi";
import { setUp } from "./setup";
import { suffixOf } from "../lib/settings/nodeName";
import { formatSet } from "../lib/settings/hints";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import { FIRST_STACK, project } from "./setup/paths";
import { command, PROGRAM, STACK } from "./cli/command";
import type { StackChooser } from "./stack/chooser";
import { EVERY_KIND } from "./cli/scope";
import { createStack } from "./stack/createStack";
import { createStepReporter } from "./stack/events";
import type { Stack } from "./stack/stack";
import { CodedError } from "../lib/provider/failureCode";

/**
 * Formats the summary that `start` prints at the end.
 *
 * @param access further addresses, and hints on how other computers reach the URL
 * @param option ` --stack NAME` if the stack is not the selected one
 * @param unconfirmed why it is not known that visitors reach the balancer through the proxies in front of it
 * @param isExample whether the nodes run the lab's application. A second node can damage the data of any other.
 */
export function formatStartSummary(
  { balancers, closedSince, nodes, problems }: LabModel,
  url: string,
  access: string[],
  option = "",
  unconfirmed: string[] = [],
  isExample = false,
): string {
  const versions = [...new Set(nodes.map(({ commit, version }) => commit ?? version))].join(", ");
  const declared = nodes.filter(
    ({ details, name }) => details.declared !== "by hand" && !suffixOf(name),
  ).length;
  const scale = formatSet("nodeCount", declared + 1);
  const behind = `${balancers.length} balancer${balancers.length === 1 ? "" : "s"}`;
  const headline =
    unconfirmed.length === 0
      ? `The site is up: ${styleText("green", url)}`
      : `The balancer serves ${url}, but it is not confirmed that visitors reach it:`;
  return [
    headline,
    ...unconfirmed.map((reason) => `  ${reason}`),
    ...access,
    ...(closedSince ? [formatClosedNotice(closedSince)] : []),
    `${formatCount(nodes, `version ${versions} behind ${behind}`)}.`,
    ...problems.map(formatProblem),
    "",
    "Watch the nodes and the traffic in a browser:",
    `  ${PROGRAM} live${option}`,
    "Show the state of all nodes:",
    `  ${PROGRAM} status${option}`,
    ...(isExample ? ["Add a node:", `  ${scale}${option} && npx pulumi up${option}`] : []),
  ].join("\n");
}

async function start(chooser: StackChooser, isVerbose: boolean): Promise<void> {
  await setUp(chooser.requested ?? FIRST_STACK);
  const stack = await chooser.choose({ canCreate: true });
  const { exists, isDefault } = await chooser.find();
  // The repair does not change the kind. Reading it first lets both use one export of the state.
  const kind = await readKind(chooser);
  if (exists) {
    // A state that was copied or restored has no selection. Unlike the launcher, plain `pulumi` needs one.
    if (stack.name === FIRST_STACK && !findWorkspaceFile(project)) {
      await runPulumi(["stack", "select", stack.name]);
    }
    // The state can be stale after an interrupted update, or if somebody removed a container.
    const changes = await repair(stack);
    if (isVerbose) console.log(changes);
  } else {
    await createStack(stack.name);
  }
  if (kind === "program") await requireOnlySite(stack);
  let hasCanaryErrors = false;
  const onEvent = createStepReporter((message) => {
    hasCanaryErrors ||= message.endsWith(CANARY_CAVEAT);
    console.log(message);
  });
  // The warnings follow the summary instead, where they also appear after an update without changes.
  const variables = WITHOUT_SITE_WARNINGS;
  if (isVerbose) await stack.up({ inTerminal: true, variables });
  else await stack.up({ onEvent, variables }).catch(explainFailure(stack));
  const { httpsUrl, url: balancerUrl } = await stack.readAddresses();
  const { proxy, unconfirmed } = await tryVisitorPaths(stack);
  const { publishAddress = stack.readSetting("publishAddress"), url = balancerUrl } = proxy ?? {};
  const server = findServer() ?? detectThisComputer();
  const access = listAccessHints(url, publishAddress, server);
  if (proxy?.name) access.unshift(`Its proxy expects the host name ${proxy.name}.`);
  if (httpsUrl) access.unshift(`With HTTPS: ${styleText("green", httpsUrl)}`);
  const option = isDefault ? "" : ` --stack ${stack.name}`;
  const isExample = kind !== "program" && stack.readSetting("app") === "";
  const model = await readModel(stack);
  console.log(`\n${formatStartSummary(model, url, access, option, unconfirmed, isExample)}`);
  if (stack.readSetting("rollback")) {
    const hint = commandToLeaveRollback(stack.name);
    console.log(`\nThe site is rolled back. To deploy the application's current files:\n  ${hint}`);
  }
  await warnAboutRedirectedChecks(stack);
  if (hasCanaryErrors) console.log(`\n${styleText("red", CANARY_CAVEAT + option)}`);
}

/** Returns an error handler that adds which nodes still serve, and what to do next. */
const explainFailure = (stack: Stack) => async (error: Error) => {
  const model = await readModel(stack).catch(reportedElsewhere);
  const serving = model?.nodes.filter(receivesRequests) ?? [];
  const names = serving.map(({ name }) => name).join(", ");
  const isInterrupted = error instanceof Interruption;
  const summary = isInterrupted
    ? "The update was interrupted."
    : `The update failed:\n  ${error.message.replaceAll("\n", "\n  ")}`;
  const hint = isInterrupted ? "To continue, run" : "Fix the error, then run";
  const state = names ? `These nodes still serve: ${names}.` : "No node serves.";
  // The error of a failed rollout already says what serves, which can also be an original Compose container. Without
  // a model, nothing is known: the state may only lack a site that serves.
  const stateNote = error instanceof CodedError || !model ? "" : `${state} `;
  throw new Error(`${summary}\n\n${stateNote}${hint}: ${PROGRAM} start`, { cause: error });
};

export default command({
  about: "Installs what is missing, deploys the site and shows its address.",
  details:
    "Repairs an interrupted update first. In your Pulumi program, it stops if more than the site and its images would change.",
  supports: EVERY_KIND,
  touches: ["site", "state", "machine"],
  options: {
    verbose: { about: "shows Pulumi's full output" },
    stack: STACK,
  },
  run: ({ verbose }, _operands, { chooser }) => start(chooser, verbose),
});
