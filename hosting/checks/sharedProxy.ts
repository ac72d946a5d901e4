/** Checks the ports that several sites share; see hosting/sharedProxy.ts. */
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { entranceOf, ENTRANCE_VERSION, LIST_SITES, parseSites } from "../sharedProxy";
import { listAddresses } from "../../lib/settings/publishAddress";
import { refusal } from "../../lib/settings/labConfig";
import type { DeclaredLab, Host } from "../../lib/checks/host";
import { list } from "../../lib/checks/messages";

interface Entrances {
  /** Names of those whose ports the site can have: it shares them, or is the last site there. */
  available: string[];
  problems: string[];
  warnings: string[];
}

/** Finds what prevents that the site shares its ports, or interrupts other sites. */
export async function checkEntrance(lab: DeclaredLab, host: Host): Promise<Entrances> {
  const names = listAddresses(lab.config.publishAddress).map((ip) => entranceOf(lab.config, ip));
  const all = await Promise.all(names.map((name) => checkOne(name, lab, host)));
  return {
    available: all.flatMap(({ available }) => available),
    // The entrances of both families know the same site.
    problems: [...new Set(all.flatMap(({ problems }) => problems))],
    warnings: all.flatMap(({ warnings }) => warnings),
  };
}

async function checkOne(
  name: string,
  { config, topology }: DeclaredLab,
  { containers, networks }: Host,
): Promise<Entrances> {
  const found = containers.find((container) => container.name === name);
  if (!found) return { available: [], problems: [], warnings: [] };
  if (found.entrance === undefined) {
    const problem =
      `sharePorts: the shared proxy needs the name ${name}, which another container has; ` +
      `to rename that one: docker rename ${name} NAME`;
    return { available: [], problems: config.sharePorts ? [problem] : [], warnings: [] };
  }
  const container = connectDocker().getContainer(name);
  const none = { stdout: "" };
  const { stdout } = await runInContainer(container, LIST_SITES).catch(() => none);
  // An interrupted update can have left a site whose network is gone.
  const present = networks.flatMap((network) => (network.own ? [] : network.name));
  const others = parseSites(stdout).filter(({ network }) => present.includes(network.name));
  if (!config.sharePorts)
    return { available: others.length === 0 ? [name] : [], problems: [], warnings: [] };

  const own = topology.balancer.proxy.domain.split(" ");
  const taken = others.flatMap(({ names, title }) =>
    names.filter((name) => own.includes(name)).map((name) => `${name} leads to ${title}`),
  );
  const allowed = `names that lead to no other site on this server (${list(taken)})`;
  const isOld = found.entrance < ENTRANCE_VERSION;
  const interrupted = others.flatMap(({ names }) => names);
  return {
    available: [name],
    problems: taken.length > 0 ? [refusal(config, "domain", allowed)] : [],
    warnings:
      isOld && interrupted.length > 0
        ? [
            `sharePorts: this update replaces ${name}, which interrupts ${interrupted.join(", ")} for about 3 s`,
          ]
        : [],
  };
}

/** The host as `checkPorts` has to see it: the site gets its ports from the entrance, or returns to them. */
export function releasePorts(_: DeclaredLab, host: Host, { available }: Entrances): Host {
  const release = (it: Host["containers"][number]) =>
    available.includes(it.name) ? { ...it, own: true } : it;
  return { ...host, containers: host.containers.map(release) };
}
