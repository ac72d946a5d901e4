/** Checks a new haproxy.cfg before an update. */
import { isDeepStrictEqual } from "node:util";
import { connectDocker } from "../engine/connect";
import { ignoreStopped } from "../engine/errors";
import { runInContainer } from "../engine/exec";
import type { ProxySettings } from "../haproxy/proxySettings";
import { renderHaproxyConfig, renderUsers } from "../haproxy/render";
import {
  digestTemplate,
  locateError,
  locateLines,
  readTemplate,
  TEMPLATE,
  TESTED_TEMPLATE_DIGEST,
} from "../haproxy/template";
import { findPortProblem, listPortsToBind } from "../haproxy/visitorPorts";
import { serversOf } from "../plan/topology";
import type { LabConfig } from "../settings/labConfig";
import type { StackState } from "../state/stackState";
import type { DeclaredLab, Host } from "./host";
import { guardHostPorts } from "./localNetwork";

const CHECK_COMMAND = ["haproxy", "-c", "-f", "/dev/stdin"];
const NOT_YET_IN_BALANCER =
  / (ssl crt|file \/var\/lib\/configurator|lua-load \/opt\/configurator|http-request lua\.await_node).*/g;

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
  let template: string;
  let text: string;
  try {
    template = readTemplate();
    text = render(template);
  } catch (error) {
    return { problems: [locateError((error as Error).message)], warnings: [] };
  }
  const problems = listPortsToBind(proxy).flatMap((port) => findPortProblem(text, port) ?? []);
  const warnings: string[] = [];
  // HAProxy has accepted the current file, and a change of the nodes alone needs no new check.
  if (isRenderedFrom(recorded.haproxyConfig ?? "", template, proxy)) return { problems, warnings };
  const running = host?.containers.find(
    ({ name, own, service = name, state }) =>
      service === containerName && own && state === "running",
  );
  const result = running && (await runHaproxyCheck(running.name, text));
  if (result?.exitCode === 1) {
    problems.push(formatHaproxyErrors(result.stderr, config.haproxyLines, locateLines(render)));
  } else if (result?.exitCode !== 0) {
    const reason = explainSkippedCheck(recorded, host);
    for (const file of listEditedFiles(template, config, proxy, recorded)) {
      warnings.push(
        `${file}: not validated, because \`haproxy -c\` ${reason}; an invalid line fails the update later`,
      );
    }
  }
  return { problems, warnings };
}

/** @returns undefined if the balancer has stopped in the meantime */
const runHaproxyCheck = (balancer: string, text: string) =>
  runInContainer(connectDocker().getContainer(balancer), CHECK_COMMAND, {
    user: "haproxy",
    // The balancer receives the certificate and the maintenance page only during the update, and an older balancer
    // lacks the Lua script, so the check omits them. The user list comes last, which keeps the line numbers correct.
    stdin: `${text.replace(NOT_YET_IN_BALANCER, "")}\n${renderUsers()}`,
  }).catch(ignoreStopped);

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
  if (template !== recorded.template && digestTemplate(template) !== TESTED_TEMPLATE_DIGEST) {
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
  const nodes = [...text.matchAll(/^ +server (\S+) (\S+):(\d+) guid /gm)].map(
    ([, name, address, port]) => ({ name, address, port: Number(port) }),
  );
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
      line.replace(/\/dev\/stdin(?::(\d+))?/, (_, number?: string) => {
        const location = locations[Number(number) - 1];
        return `haproxy.cfg${number ? `:${number}` : ""}${location ? `, from ${location}` : ""}`;
      }),
    );
  const source = customRulesFile ? `haproxyLines: ${customRulesFile} and ` : "";
  const headline = `${source}${TEMPLATE}: haproxy -c rejects the rendered configuration`;
  return [headline, ...alerts].join("\n");
}
