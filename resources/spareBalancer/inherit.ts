/** What the running balancer has beyond its arguments, from a resource transform or from `docker network connect`. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { isGeneratedName } from "../../lib/engine/mounts";
import { EMPTY_FILE } from "../../lib/plan/containerSettings";
import type { Inputs } from "../../lib/provider/containers/properties";
import type { UploadedFile } from "../../lib/state/stackState";

export interface RunningBalancer {
  info: Docker.ContainerInspectInfo;
  /** The variables that its image sets. */
  imageEnvs: string[];
  /** See {@link readUnexplainedUploads}. */
  uploads?: Inputs["uploads"];
}

const listTargets = ({ mounts = [], volumes = [] }: Inputs) => [
  ...mounts.map(({ target }) => target),
  ...volumes.map(({ containerPath }) => containerPath),
];

const listNetworks = ({ networksAdvanced = [] }: Inputs) =>
  networksAdvanced.map(({ name }) => name);

const listHosts = ({ hosts = [] }: Inputs) => hosts.map(({ host, ip }) => `${host}:${ip}`);

/**
 * Adds to the arguments those mounts, networks, variables, files and DNS settings of the running balancer that haproxy.cfg
 * can depend on.
 *
 * @param lastArgs explain the running balancer. What they have and `args` lack, the user has removed.
 */
export function inheritArgs(
  args: Inputs,
  lastArgs: Inputs,
  { imageEnvs, info, uploads = [] }: RunningBalancer,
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
    uploads: [...(args.uploads ?? []), ...uploads],
    volumes: [...(args.volumes ?? []), ...volumes],
  };
}

/**
 * Reads the files that a transform has uploaded into the running balancer. Only the state tells them from those of
 * `docker cp`, which a new container would lack.
 *
 * @param known the arguments that explain the other uploads
 */
export async function readUnexplainedUploads(
  recorded: UploadedFile[],
  known: Inputs[],
  { Id }: Docker.ContainerInspectInfo,
): Promise<NonNullable<Inputs["uploads"]>> {
  const explained = known.flatMap(({ uploads = [] }) => uploads.map(({ file }) => file));
  const container = connectDocker().getContainer(Id);
  const uploads: NonNullable<Inputs["uploads"]> = [];
  for (const upload of recorded.filter(({ file }) => !explained.includes(file))) {
    const command = ["base64", "--wrap=0", "--", upload.file];
    const { exitCode, stdout } = await runInContainer(container, command, { user: "root" });
    if (exitCode !== 0) continue;
    uploads.push({ ...upload, ...(stdout ? { contentBase64: stdout } : EMPTY_FILE) });
  }
  return uploads;
}
