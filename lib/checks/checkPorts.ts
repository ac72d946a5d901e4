import type { PublishedPort } from "../engine/containerPlan";
import { listVisitorPorts } from "../haproxy/ipv6";
import { PROXY_PORTS } from "../haproxy/ports";
import { formatSet } from "../settings/hints";
import { formatInvalidSetting, type LabConfig } from "../settings/labConfig";
import { ALL_IPV6, formatHostPort } from "../settings/publishAddress";
import { formatShortList } from "../text/formatList";
import {
  collides,
  IN_USE_ON_IPV6,
  keyOf,
  type Check,
  type Host,
  type HostContainer,
  type HostPort,
} from "./host";
import { formatWithStack } from "./messages";

const PROGRAM = "another program on this host";

export const checkPorts: Check = ({ config, topology }, host) => {
  const { admin, stats } = PROXY_PORTS;
  const listPublished = (port: number) =>
    topology.balancer.ports.filter(({ internal }) => internal === port);
  const wanted: [key: keyof LabConfig, ports: PublishedPort[], allowed: string][] = [
    ["httpPort", listVisitorPorts(topology.balancer.ports, "http"), "a free port"],
    ["httpsPort", listVisitorPorts(topology.balancer.ports, "https"), "a free port"],
    ["statsPort", listPublished(stats), "a free port"],
    ["adminPort", listPublished(admin), "a free port"],
    [
      "nodePorts",
      topology.nodes.flatMap(({ ports }) => ports),
      formatConsecutivePorts(topology.nodes.length),
    ],
  ];
  return wanted.flatMap(([key, ports, allowed]) => {
    const tooLow = ports.find((port) => isTooLow({ ip: port.ip, port: port.external }, host));
    if (tooLow)
      return [formatInvalidSetting(config, key, formatRootlessLimit(host, tooLow.external))];
    const forbidden = ports.find(({ ip, external }) => isForbidden({ ip, port: external }, host));
    if (forbidden) return [refuseForbidden(config, key, forbidden)];
    const holders = ports
      .map(({ ip, external }) => findHolder({ ip, port: external }, config, host))
      .filter((holder) => holder !== undefined);
    if (holders.length === 0) return [];
    if (config.domain && (key === "httpPort" || key === "httpsPort")) {
      const owner = ports.map((port) => findOwner(port, host)).find(Boolean);
      if (owner) {
        const hint = explainSharing(owner, config);
        return [
          formatInvalidSetting(config, key, `${allowed} (${formatShortList(holders)}); ${hint}`),
        ];
      }
    }
    const help = holders.some((holder) => holder.startsWith(PROGRAM))
      ? `; to see it: ${formatListCommand(host)}`
      : "";
    const hint = config.site ? "" : `; to choose another: ${formatSet(key, "PORT")}`;
    return [
      formatInvalidSetting(config, key, `${allowed} (${formatShortList(holders)}${help})${hint}`),
    ];
  });
};

/** The command that lists listening programs. In WSL, Docker Desktop publishes ports on the Windows side. */
function formatListCommand({ engine: { guestOf, server } }: Host): string {
  if (guestOf === "macOS") return "sudo lsof -nP -iTCP -sTCP:LISTEN";
  if (guestOf === "WSL") return "netstat.exe -ano";
  return `${server ? `ssh ${server.login} ` : ""}sudo ss -ltnp`;
}

const isForbidden = (wanted: HostPort, { refused }: Host) => refused[keyOf(wanted)] === "EACCES";

/** Lower ports need privileges on most systems. */
const FIRST_UNPRIVILEGED = 1024;

function suggestPort(forbidden: number): number | "PORT" {
  // The student's cluster of the course has the usual 8080.
  if (forbidden === 80) return 8088;
  return forbidden < FIRST_UNPRIVILEGED ? 8000 + forbidden : "PORT";
}

function refuseForbidden(config: LabConfig, key: keyof LabConfig, port: PublishedPort): string {
  const { ip, external } = port;
  const hint = config.site ? "" : `; to choose another: ${formatSet(key, suggestPort(external))}`;
  return formatInvalidSetting(
    config,
    key,
    `another port (Docker may not open ${formatHostPort(ip, external)} here)${hint}`,
  );
}

/** Finds the balancer of another site, or the shared proxy, that publishes a port. */
const findOwner = ({ ip, external: port }: PublishedPort, { containers }: Host) =>
  containers.find(
    ({ isBalancer, sharedProxyVersion, own, ports, stack }) =>
      !own &&
      (sharedProxyVersion || (stack && isBalancer)) &&
      ports.some((published) => collides(published, { ip, port })),
  );

/** Explains how this site can share the ports with their current owner. */
function explainSharing(
  { sharedProxyVersion, stack }: HostContainer,
  { sharePorts }: LabConfig,
): string {
  const enableSharing = formatSet("sharePorts", true);
  if (sharedProxyVersion && sharePorts) {
    return "other sites share it; to use it too, set httpPort, httpsPort and publishAddress as they do";
  }
  if (sharedProxyVersion) return `other sites share it; to use it too: ${enableSharing}`;
  return (
    `to share it, run in the folder of that site, which briefly interrupts it: ${enableSharing} --stack ${stack} && ` +
    `npx pulumi up --stack ${stack}; then here: ${enableSharing}`
  );
}

const formatConsecutivePorts = (ports: number) =>
  ports === 1 ? "a free port" : `the first of ${ports} consecutive free ports`;

/** Whether a port is too low for a rootless engine. A port that a container already publishes is evidently not. */
function isTooLow(wanted: HostPort, { engine, containers }: Host): boolean {
  const isPublished = containers.some(({ ports }) => ports.some((port) => collides(port, wanted)));
  return wanted.port < (engine.lowestPort ?? 0) && !isPublished;
}

function formatRootlessLimit({ engine }: Host, port: number): string {
  const hint = `sudo sysctl net.ipv4.ip_unprivileged_port_start=${port}`;
  return `${engine.lowestPort} or higher, because the engine is rootless. To allow lower ports, run: ${hint}`;
}

/** Describes what uses a host port; undefined if the port is free or the lab itself uses it. */
export function findHolder(wanted: HostPort, config: LabConfig, host: Host): string | undefined {
  const holders = host.containers.filter(({ ports }) =>
    ports.some((port) => collides(port, wanted)),
  );
  const foreign = holders.find(({ own }) => !own);
  if (foreign) return `container ${formatWithStack(foreign, config)} publishes ${keyOf(wanted)}`;
  // A port that the lab already publishes is no conflict, even if it moves to another of the lab's containers.
  if (holders.length > 0) return undefined;
  if (isForbidden(wanted, host)) return `Docker may not open ${keyOf(wanted)} here`;
  return isUsedByProgram(wanted, host) ? `${PROGRAM} has ${keyOf(wanted)}` : undefined;
}

function isUsedByProgram(wanted: HostPort, { containers, refused }: Host): boolean {
  const code = refused[keyOf(wanted)];
  if (code !== IN_USE_ON_IPV6) return code === "EADDRINUSE";
  const published = containers.flatMap(({ ports }) => ports);
  return !published.some(({ ip, port }) => ip === ALL_IPV6 && port === wanted.port);
}
