import { listVisitorPorts } from "../haproxy/ipv6";
import { PROXY_PORTS } from "../haproxy/ports";
import { refusal, type LabConfig } from "../settings/labConfig";
import { ALL_IPV6, formatHostPort } from "../settings/publishAddress";
import type { PublishedPort } from "../engine/containerPlan";
import { collides, IN_USE_ON_IPV6, keyOf, type Check, type Host, type HostPort } from "./host";
import { attribute, list } from "./messages";

const PROGRAM = "another program on this host";

export const checkPorts: Check = ({ config, topology }, host) => {
  const { admin, stats } = PROXY_PORTS;
  const find = (port: number) =>
    topology.balancer.ports.filter(({ internal }) => internal === port);
  const wanted: [key: keyof LabConfig, ports: PublishedPort[], allowed: string][] = [
    ["httpPort", listVisitorPorts(topology.balancer.ports, "http"), "a free port"],
    ["httpsPort", listVisitorPorts(topology.balancer.ports, "https"), "a free port"],
    ["statsPort", find(stats), "a free port"],
    ["adminPort", find(admin), "a free port"],
    ["nodePorts", topology.nodes.flatMap(({ ports }) => ports), describeRun(topology.nodes.length)],
  ];
  return wanted.flatMap(([key, ports, allowed]) => {
    const low = ports.find((port) => isTooLow({ ip: port.ip, port: port.external }, host));
    if (low) return [refusal(config, key, describeLowest(host, low.external))];
    const forbidden = ports.find(({ ip, external }) => isForbidden({ ip, port: external }, host));
    if (forbidden) return [refuseForbidden(config, key, forbidden)];
    const holders = ports
      .map(({ ip, external }) => findHolder({ ip, port: external }, config, host))
      .filter((holder) => holder !== undefined);
    if (holders.length === 0) return [];
    if (config.domain && (key === "httpPort" || key === "httpsPort")) {
      const owner = ports.map((port) => findOwner(port, host)).find(Boolean);
      if (owner)
        return [
          refusal(config, key, `${allowed} (${list(holders)}); ${explainSharing(owner, config)}`),
        ];
    }
    const help = holders.some((holder) => holder.startsWith(PROGRAM))
      ? `; to see it: ${formatListCommand(host)}`
      : "";
    const other = config.site ? "" : `; to choose another: npx pulumi config set ${key} PORT`;
    return [refusal(config, key, `${allowed} (${list(holders)}${help})${other}`)];
  });
};

/** The command that lists the programs with their ports. In WSL, Docker Desktop opens the ports of Windows. */
function formatListCommand({ engine: { guestOf, server } }: Host): string {
  if (guestOf === "macOS") return "sudo lsof -nP -iTCP -sTCP:LISTEN";
  if (guestOf === "WSL") return "netstat.exe -ano";
  return `${server ? `ssh ${server.login} ` : ""}sudo ss -ltnp`;
}

const isForbidden = (wanted: HostPort, { refused }: Host) => refused[keyOf(wanted)] === "EACCES";

/** Ports below this one need a privilege on most systems. */
const FIRST_UNPRIVILEGED = 1024;

function refuseForbidden(config: LabConfig, key: keyof LabConfig, port: PublishedPort): string {
  const { ip, external } = port;
  // By convention, 8080 stands in for 80, and 8443 for 443.
  const other = external < FIRST_UNPRIVILEGED ? 8000 + external : "PORT";
  const way = config.site ? "" : `; to choose another: npx pulumi config set ${key} ${other}`;
  return refusal(
    config,
    key,
    `another port (Docker may not open ${formatHostPort(ip, external)} here)${way}`,
  );
}

/** The balancer of another site, or the container that other sites share. */
const findOwner = ({ ip, external: port }: PublishedPort, { containers }: Host) =>
  containers.find(
    ({ entrance, name, own, ports, stack }) =>
      !own &&
      (entrance || (stack && name.endsWith("ha"))) &&
      ports.some((it) => collides(it, { ip, port })),
  );

/** How this site gets the same ports as another one. */
function explainSharing(
  { entrance, stack }: Host["containers"][number],
  { sharePorts }: LabConfig,
): string {
  const set = "npx pulumi config set sharePorts true";
  if (entrance && sharePorts)
    return "other sites share it; to use it too, set httpPort, httpsPort and publishAddress as they do";
  if (entrance) return `other sites share it; to use it too: ${set}`;
  return `to share it, run in the folder of that site: ${set} --stack ${stack} && npx pulumi up --stack ${stack}; then here: ${set}`;
}

const describeRun = (ports: number) =>
  ports === 1 ? "a free port" : `a port from which ${ports} ports in a row are free`;

/** Whether a rootless engine may not publish a port. If a container has the port, the engine may. */
function isTooLow(wanted: HostPort, { engine, containers }: Host): boolean {
  const isPublished = containers.some(({ ports }) => ports.some((port) => collides(port, wanted)));
  return wanted.port < (engine.lowestPort ?? 0) && !isPublished;
}

function describeLowest({ engine }: Host, port: number): string {
  const way = `sudo sysctl net.ipv4.ip_unprivileged_port_start=${port}`;
  return `${engine.lowestPort} or higher, because the engine is rootless. To allow lower ports, run: ${way}`;
}

/** Describes what uses a port of the host; undefined if the port is free or the lab itself uses it. */
export function findHolder(wanted: HostPort, config: LabConfig, host: Host): string | undefined {
  const holders = host.containers.filter(({ ports }) =>
    ports.some((port) => collides(port, wanted)),
  );
  const foreign = holders.find(({ own }) => !own);
  if (foreign) return `container ${attribute(foreign, config)} publishes ${keyOf(wanted)}`;
  // A port of the lab's own containers is no conflict, even if another of these containers gets it.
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
