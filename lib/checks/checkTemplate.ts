/** Checks a new haproxy.cfg before an update. */
import { isDeepStrictEqual } from "node:util";
import type { ProxySettings } from "../haproxy/proxySettings";
import { renderHaproxyConfig } from "../haproxy/render";
import { renderTemplate } from "../haproxy/renderTemplate";
import { parseNodes } from "../haproxy/serverLines";
import { isSiteServer } from "../haproxy/siteServers";
import { isEdited, locateLines } from "../haproxy/template";
import { TEMPLATE } from "../haproxy/templateLines";
import { findPortProblem, listPortsToBind } from "../haproxy/visitorPorts";
import { serversOf } from "../plan/topology";
import type { LabConfig } from "../settings/labConfig";
import type { StackState } from "../state/stackState";
import { matchPath, readBalancerFiles, ROOTFS } from "./balancerFiles";
import type { DeclaredLab, Host } from "./host";
import { guardHostPorts } from "./localNetwork";
import { runHaproxyCheck } from "./runHaproxyCheck";
import { findConflictMarker, findEarlyUseServer, findServerProblem } from "./templateEdits";
import { listTemplateWarnings } from "./templateWarnings";

const UNCERTAIN = `The check had only copies of the files in ${ROOTFS}. If the built image has this error too, the update fails.`;
const UNRESOLVED =
  "a merge conflict is not resolved; keep one version, and delete the lines `<<<<<<<`, `=======` and `>>>>>>>`";

/**
 * Checks that a new haproxy.cfg renders, that it serves the visitors' ports, and that HAProxy accepts it.
 *
 * @param host undefined if there is no engine to ask, as in a review
 */
export async function checkTemplate(
  { config, topology }: DeclaredLab,
  recorded: StackState,
  host?: Host,
): Promise<{ problems: string[]; warnings: string[] }> {
  const { balancer: planned } = guardHostPorts(topology, host?.engine.isOpenToLocalNetwork);
  const { containerName, proxy } = planned;
  const render = (source: string) => renderHaproxyConfig(source, proxy, serversOf(topology));
  const rendered = renderTemplate(proxy, serversOf(topology));
  if ("problem" in rendered) return { problems: [rendered.problem], warnings: [] };
  const { template, text } = rendered;
  const marker = findConflictMarker(text);
  if (marker >= 0) {
    const isCustom =
      findConflictMarker(Object.values<string>({ ...proxy.ownLines }).join("\n")) >= 0;
    const source = isCustom ? `haproxyLines: ${config.haproxyLines}` : locateLines(render)[marker];
    return { problems: [`${source ?? TEMPLATE}: ${UNRESOLVED}`], warnings: [] };
  }
  const problems = listPortsToBind(proxy).flatMap((port) => findPortProblem(text, port) ?? []);
  const nodes = serversOf(topology).map(({ name }) => name);
  for (const problem of [findServerProblem(text, nodes), findEarlyUseServer(text)]) {
    if (problem) problems.push(problem);
  }
  const warnings = listTemplateWarnings(text, nodes);
  const files = readBalancerFiles(recorded);
  // HAProxy has accepted the current file, and a change of the nodes alone needs no new check.
  const isAccepted = isRenderedFrom(recorded.haproxyConfig ?? "", template, proxy);
  if (isAccepted && files.changed.length === 0) return { problems, warnings };
  const running = host?.containers.find(
    ({ name, own, service = name, state }) =>
      service === containerName && own && state === "running",
  );
  const result = running && (await runHaproxyCheck(running.name, text, files));
  if (result?.exitCode === 1) {
    const errors = formatHaproxyErrors(result.stderr, config.haproxyLines, locateLines(render));
    if (result.isUncertain) warnings.push(`${errors}\n${UNCERTAIN}`);
    else problems.push(errors);
  } else if (result?.exitCode !== 0) {
    const reason = explainSkippedCheck(recorded, host);
    const named = files.changed.filter((path) => matchPath(path).test(text));
    const edited = listEditedFiles(template, config, proxy, recorded);
    for (const file of [...edited, ...named.map((path) => ROOTFS + path)]) {
      warnings.push(
        `${file}: not validated, because \`haproxy -c\` ${reason}; an invalid line fails the update later`,
      );
    }
  }
  return { problems, warnings };
}

function explainSkippedCheck(recorded: StackState, host?: Host): string {
  // A review hides the warnings of its base, which is a first deployment. So this reason must differ from the others.
  if (!recorded.proxy) return "cannot run before the first deployment";
  if (!host) return "cannot run in a review";
  return "needs a running balancer";
}

/** The files with lines that HAProxy has never seen. Settings alone do not make the built-in lines invalid. */
function listEditedFiles(
  template: string,
  config: LabConfig,
  proxy: ProxySettings,
  recorded: StackState,
): string[] {
  const files: string[] = [];
  if (template !== recorded.template && isEdited(template)) {
    files.push(TEMPLATE);
  }
  if (config.haproxyLines && !isDeepStrictEqual(proxy.ownLines, recorded.proxy?.ownLines)) {
    files.push(`haproxyLines: ${config.haproxyLines}`);
  }
  return files;
}

/**
 * Whether a haproxy.cfg is the result of this template and these settings, for the nodes that it lists. The whole text
 * is compared, so an edit of a custom `server` line or of the template's counts as a difference.
 */
export function isRenderedFrom(text: string, template: string, settings: ProxySettings): boolean {
  const nodes = parseNodes(text, isSiteServer);
  return renderHaproxyConfig(template, settings, nodes) === text;
}

/** Combines HAProxy's error messages into one problem, without the closing summary. */
export function formatHaproxyErrors(
  stderr: string,
  customRulesFile = "",
  locations: (string | undefined)[] = [],
): string {
  const alerts = stderr
    .split("\n")
    .filter(
      (line) => line.startsWith("[ALERT]") && !/ : (Error\(s\)|Fatal errors) found in /.test(line),
    )
    .map((line) => line.replace(/^\[ALERT\]\s+\(\d+\) : (config : )?/, "  "))
    .map((line) =>
      line.replace(/\/dev\/stdin(?::(\d+))?/g, (_, number?: string) => {
        const location = locations[Number(number) - 1];
        return `haproxy.cfg${number ? `:${number}` : ""}${location ? `, from ${location}` : ""}`;
      }),
    );
  const source = customRulesFile ? `haproxyLines: ${customRulesFile} and ` : "";
  const headline = `${source}${TEMPLATE}: haproxy -c rejects the rendered configuration`;
  return [headline, ...alerts].join("\n");
}
