/** Checks a new haproxy.cfg with HAProxy itself. */
import { serversOf } from "../plan/topology";
import { connectDocker } from "../engine/connect";
import { runInContainer } from "../engine/exec";
import { renderHaproxyConfig, renderUsers } from "../haproxy/render";
import { locateError, locateLines, readTemplate, TEMPLATE } from "../haproxy/template";
import type { DeclaredLab, Host } from "./host";
import { guardHostPorts } from "./localNetwork";

const CHECK = ["haproxy", "-c", "-f", "/dev/stdin"];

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
  // HAProxy has accepted the present file, so more or fewer nodes make no new one necessary.
  if (withoutNodes(text) === withoutNodes(host.recorded.haproxyConfig ?? "")) return [];
  const balancer = host.containers.find(
    ({ name, own, state }) => name === containerName && own && state === "running",
  );
  if (balancer === undefined) return [];
  const container = connectDocker().getContainer(balancer.name);
  const { exitCode, stderr } = await runInContainer(container, CHECK, {
    user: "haproxy",
    // The balancer gets the certificate and the page only during the update, so the check leaves them out. The users come
    // last, so that the line numbers in HAProxy's messages are correct.
    stdin: `${text.replace(/ (ssl crt|file \/var\/lib\/configurator).*/g, "")}\n${renderUsers()}`,
  }).catch(unlessRunning);
  return exitCode === 1 ? [complaintOf(stderr, config.haproxyLines, locateLines(render))] : [];
}

const withoutNodes = (text: string) => text.replace(/^ +server s\d+ .*\n/gm, "");

/** If the balancer has stopped in the meantime, this check finds nothing. The configurator checks the text again. */
const unlessRunning = () => ({ exitCode: 0, stderr: "" });

/** Turns HAProxy's error messages into one problem, without the summary at their end. */
export function complaintOf(
  stderr: string,
  ownLines = "",
  places: (string | undefined)[] = [],
): string {
  const faults = stderr
    .split("\n")
    .filter(
      (line) => line.startsWith("[ALERT]") && !/ : (Error\(s\)|Fatal errors) found in /.test(line),
    )
    .map((line) => line.replace(/^\[ALERT\]\s+\(\d+\) : (config : )?/, "  "))
    .map((line) =>
      line.replace(/\/dev\/stdin(?::(\d+))?/, (_, number?: string) => {
        const place = places[Number(number) - 1];
        return `haproxy.cfg${number ? `:${number}` : ""}${place ? `, from ${place}` : ""}`;
      }),
    );
  const source = ownLines ? `haproxyLines: ${ownLines} and ` : "";
  return [`${source}${TEMPLATE}: haproxy -c refuses what it renders`, ...faults].join("\n");
}
