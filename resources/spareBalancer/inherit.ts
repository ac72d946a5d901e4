/** What the running balancer has beyond its arguments, from a resource transform or from `docker network connect`. */
import type Docker from "dockerode";
import { isGeneratedName } from "../../lib/engine/mounts";
import type { Inputs } from "../../lib/provider/containers/properties";

export interface RunningBalancer {
  info: Docker.ContainerInspectInfo;
  /** The variables that its image sets. */
  imageEnvs: string[];
}

const listTargets = ({ mounts = [], volumes = [] }: Inputs) => [
  ...mounts.map(({ target }) => target),
  ...volumes.map(({ containerPath }) => containerPath),
];

const listNetworks = ({ networksAdvanced = [] }: Inputs) =>
  networksAdvanced.map(({ name }) => name);

const listHosts = ({ hosts = [] }: Inputs) => hosts.map(({ host, ip }) => `${host}:${ip}`);

/**
 * Adds to the arguments those mounts, networks, variables and DNS settings of the running balancer that haproxy.cfg can
 * depend on.
 *
 * @param lastArgs explain the running balancer. What they have and `args` lack, the user has removed.
 */
export function inheritArgs(
  args: Inputs,
  lastArgs: Inputs,
  { imageEnvs, info }: RunningBalancer,
): Inputs {
  const isUnexplained = (list: (inputs: Inputs) => unknown[] | undefined) => (value: string) =>
    !list(args)?.includes(value) && !list(lastArgs)?.includes(value);
  const { Dns, DnsSearch } = info.HostConfig;
  const extraHosts = (info.HostConfig.ExtraHosts ?? []) as string[];

  const hosts = extraHosts.filter(isUnexplained(listHosts)).map((entry) => {
    const [, host, ip] = /^([^:]*):(.*)$/.exec(entry)!;
    return { host, ip };
  });
  const volumes = info.Mounts.filter(({ Destination }) => isUnexplained(listTargets)(Destination))
    .filter(({ Name, Type }) => Type === "bind" || (Name && !isGeneratedName(Name)))
    .map(({ Destination, Name, RW, Source }) => ({
      ...(Name ? { volumeName: Name } : { hostPath: Source }),
      containerPath: Destination,
      readOnly: !RW,
    }));
  const networks = Object.keys(info.NetworkSettings.Networks).filter(isUnexplained(listNetworks));
  const envs = info.Config.Env.filter(isUnexplained((inputs) => inputs.envs));
  return {
    ...args,
    dns: args.dns ?? (lastArgs.dns ? undefined : Dns),
    dnsSearches: args.dnsSearches ?? (lastArgs.dnsSearches ? undefined : DnsSearch),
    // The last value of a variable wins.
    envs: [...envs.filter((variable) => !imageEnvs.includes(variable)), ...(args.envs ?? [])],
    hosts: [...(args.hosts ?? []), ...hosts],
    networksAdvanced: [...(args.networksAdvanced ?? []), ...networks.map((name) => ({ name }))],
    volumes: [...(args.volumes ?? []), ...volumes],
  };
}
