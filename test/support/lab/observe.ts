/** Functions that read the state of a lab from outside, as a user can. */
import { request } from "node:http";
import { get as getSecure } from "node:https";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { nameOf } from "../../../lib/engine/containerName";
import { runInContainer } from "../../../lib/engine/exec";
import { STACK_LABEL } from "../../../lib/engine/labels";
import { DEFAULTS, type LabConfig } from "../../../lib/settings/labConfig";
import { renderFor } from "../data/render";
import type { LabCheckout } from "./checkout";

export const names = (count: number) => Array.from({ length: count }, (_, i) => `s${i + 1}`);

/** A host port of the lab, by its config key. */
export const portOf = (lab: LabCheckout, key: string) => lab.config[key] as number;

/** Sends one GET to a port of this host, on a new connection. */
export function get(
  port: number,
  path = "/",
  headers: Record<string, string> = {},
  host = "127.0.0.1",
): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const sent = request({ host, port, path, headers, agent: false, timeout: 30_000 });
    sent.on("timeout", () => sent.destroy(new Error("no response within 30 s")));
    sent.on("error", reject).on("response", (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (chunk: string) => (body += chunk));
      response.on("end", () => resolve({ status: response.statusCode ?? 0, body }));
    });
    sent.end();
  });
}

/** Requests a page from this host over HTTPS. @returns the response and the certificate's serial number */
export const visit = (port: number, name: string, path = "/", headers = {}, host = "127.0.0.1") =>
  new Promise<{ status: number; body: string; certificate: string }>((resolve, reject) => {
    const target = { host, port, path, servername: name, timeout: 30_000 };
    const options = { ...target, headers: { ...headers, host: name }, agent: false };
    const sent = getSecure({ ...options, rejectUnauthorized: false }, (response) => {
      const { serialNumber: certificate } = (response.socket as TLSSocket).getPeerCertificate();
      const status = response.statusCode ?? 0;
      text(response).then((body) => resolve({ status, body, certificate }), reject);
    });
    sent
      .on("timeout", () => sent.destroy(new Error("no response within 30 s")))
      .on("error", reject);
  });

/** Sends requests to the balancer and counts the responses of each node. */
export async function countResponsesByNode(
  lab: LabCheckout,
  requests: number,
): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let i = 0; i < requests; i++) {
    const { tag } = JSON.parse((await get(portOf(lab, "httpPort"))).body) as { tag: string };
    counts[tag] = (counts[tag] ?? 0) + 1;
  }
  return counts;
}

/**
 * Lists the nodes that serve requests through the balancer. After servers were added or were DOWN, HAProxy's round
 * robin can send many requests to one node before it moves on, so this sends 20 requests per node.
 */
export async function listRespondingNodes(lab: LabCheckout, nodeCount: number): Promise<string[]> {
  return Object.keys(await countResponsesByNode(lab, 20 * nodeCount)).sort();
}

/** Runs a command in a container and returns its output. @throws if the command fails */
export async function inContainer(
  lab: LabCheckout,
  name: string,
  ...command: string[]
): Promise<string> {
  const { stdout, stderr, exitCode } = await runInContainer(lab.container(name), command);
  if (exitCode !== 0) throw new Error(`${command.join(" ")} in ${name}: ${stdout}${stderr}`);
  return stdout;
}

export const CONFIG_PATH = "/usr/local/etc/haproxy/haproxy.cfg";

export const configOnDisk = (lab: LabCheckout) => inContainer(lab, "ha", "cat", CONFIG_PATH);

/** haproxy.cfg as `pulumi preview` shows it for this number of nodes. */
export function renderPreviewedConfig(lab: LabCheckout, nodeCount: number): string {
  return renderFor(configOf(lab, nodeCount), lab.isEngineOpen);
}

/** The lab's configuration as the program reads it, with this number of nodes. */
export function configOf(lab: LabCheckout, nodeCount: number): LabConfig {
  return { ...DEFAULTS, ...lab.config, stack: lab.stack, nodeCount };
}

/**
 * Parses HAProxy's statistics into one row for each `proxy/server`. HAProxy marks the last result with a star
 * while the next health check runs. The star is removed.
 */
function parseStats(csv: string): Map<string, Record<string, string>> {
  const [header, ...rows] = csv.trim().split("\n");
  const columns = header.replace("# ", "").split(",");
  return new Map(
    rows.map((row) => {
      const cells = row.split(",");
      const named = Object.fromEntries(columns.map((column, i) => [column, cells[i]]));
      named.check_status = named.check_status.replace("* ", "");
      return [`${named.pxname}/${named.svname}`, named];
    }),
  );
}

/** Sends a command to HAProxy's admin CLI through the host port and returns the response. */
export async function runHaproxyCommand(lab: LabCheckout, command: string): Promise<string> {
  const cli = connect(portOf(lab, "adminPort"), "127.0.0.1");
  cli.write(`${command}\n`);
  return text(cli);
}

/** State of each server in the running HAProxy, such as `UP L7OK`. */
export async function runningServers(lab: LabCheckout): Promise<Record<string, string>> {
  const rows = [...parseStats(await runHaproxyCommand(lab, "show stat nodes 4 -1")).values()];
  return Object.fromEntries(
    rows.map(({ svname, status, check_status }) => [svname, `${status} ${check_status}`]),
  );
}

/** Properties of a container that scaling must not change. */
export async function identity(lab: LabCheckout, name: string) {
  const { Id, State, RestartCount } = await lab.container(name).inspect();
  return { Id, StartedAt: State.StartedAt, RestartCount };
}

/**
 * Timeout for every condition that a test waits for. It only fails tests whose lab hangs, so it is longer than anything
 * that a busy machine needs. No promise of the product depends on it.
 */
export const EVENTUALLY_TIMEOUT_MS = 180_000;

/**
 * Lists the containers of a site and of the compose file of a {@link Shop}. Each gets its short name: that of the lab,
 * such as `s1`, or that of the service, such as `store`.
 */
export async function listContainers({ config, host, stack }: LabCheckout, engine = host.engine) {
  const list = (label: string) => engine.listContainers({ all: true, filters: { label: [label] } });
  const siteContainers = await list(`${STACK_LABEL}=${stack}`);
  const composeContainers = await list(`com.docker.compose.project=${stack}-shop`);
  return [...siteContainers, ...composeContainers].map(({ Id, ImageID, Names, State }) => {
    const name = nameOf({ Id, Names })
      .replace(String(config.namePrefix), "")
      .replace(/^shop-(.*)-1$/, "$1")
      // The name of a Swarm task ends with its slot and its id.
      .replace(/\.\w+\.\w{25}$/, "");
    return { name, id: Id, image: ImageID, state: State };
  });
}

/** Repeats an attempt until it succeeds. @throws the error of the last attempt after {@link EVENTUALLY_TIMEOUT_MS} */
export async function eventually<T>(attempt: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + EVENTUALLY_TIMEOUT_MS;
  for (;;) {
    const began = performance.now();
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    // Attempts that run a program would otherwise take the CPU from the site that they wait for.
    await delay(Math.max(150, Math.min(performance.now() - began, 3000)));
  }
}
