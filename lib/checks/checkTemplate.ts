/** Checks a new haproxy.cfg with HAProxy itself. */
import { connectDocker } from "../engine/connect";
import { ignoreStopped } from "../engine/errors";
import { runInContainer } from "../engine/exec";
import type { ProxySettings } from "../haproxy/proxySettings";
import { renderHaproxyConfig, renderUsers } from "../haproxy/render";
import { locateError, locateLines, readTemplate, TEMPLATE } from "../haproxy/template";
import { serversOf } from "../plan/topology";
import type { DeclaredLab, Host } from "./host";
import { guardHostPorts } from "./localNetwork";

const CHECK_COMMAND = ["haproxy", "-c", "-f", "/dev/stdin"];
const NOT_YET_IN_BALANCER =
  / (ssl crt|file \/var\/lib\/configurator|lua-load \/opt\/configurator|http-request lua\.await_node).*/g;

/** Returns the errors that the renderer, and HAProxy in the running balancer, find in a new haproxy.cfg. */
export async function checkTemplate(
  { config, topology }: DeclaredLab,
  host?: Host,
): Promise<string[]> {
  const { balancer: planned } = guardHostPorts(topology, host?.engine.isOpenToLocalNetwork);
  const { containerName, proxy } = planned;
  const render = (template: string) => renderHaproxyConfig(template, proxy, serversOf(topology));
  let text: string;
  try {
    text = render(readTemplate());
  } catch (error) {
    return [locateError((error as Error).message)];
  }
  if (!host) return [];
  // HAProxy has accepted the current file, and a change of the nodes alone needs no new check.
  if (isRenderedFrom(host.recorded.haproxyConfig ?? "", readTemplate(), proxy)) return [];
  const balancer = host.containers.find(
    ({ name, own, state }) => name === containerName && own && state === "running",
  );
  if (balancer === undefined) return [];
  const container = connectDocker().getContainer(balancer.name);
  const { exitCode, stderr } = await runInContainer(container, CHECK_COMMAND, {
    user: "haproxy",
    // The balancer receives the certificate and the maintenance page only during the update, and an older balancer
    // lacks the Lua script, so the check omits them. The user list comes last, which keeps the line numbers correct.
    stdin: `${text.replace(NOT_YET_IN_BALANCER, "")}\n${renderUsers()}`,
  }).catch(skipCheck);
  return exitCode === 1
    ? [formatHaproxyErrors(stderr, config.haproxyLines, locateLines(render))]
    : [];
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

/** Skips the check if the balancer has stopped in the meantime. The configurator validates the file again anyway. */
const skipCheck = (error: unknown) => ignoreStopped(error) ?? { exitCode: 0, stderr: "" };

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
