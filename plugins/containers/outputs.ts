/** The outputs that the official provider computes from what the engine reports. A program can read each of them. */
import type { Container, Network, Volume } from "@pulumi/docker";
import type { Output, Unwrap } from "@pulumi/pulumi";
import type Docker from "dockerode";
import { MEBIBYTE } from "./properties";

/** The outputs that the SDK's types promise to be defined, except those that every resource has. */
type Promised<Resource> = {
  [
    Key in Exclude<keyof Resource, "id" | "urn"> as Resource[Key] extends Output<infer Value>
      ? undefined extends Value
        ? never
        : Key
      : never
  ]: Unwrap<Resource[Key]> | null;
};

/** Settings that the types of dockerode do not have. */
interface StopSettings {
  StopSignal?: string;
  StopTimeout?: number;
}

/** Declared inputs take the place of these values. `null` stands where the official provider has no value either. */
export function describeContainer(found: Docker.ContainerInspectInfo): Promised<Container> {
  const { Config, HostConfig, NetworkSettings } = found;
  const { StopSignal = "", StopTimeout = 0 } = Config as StopSettings;
  return {
    bridge: (NetworkSettings as { Bridge?: string }).Bridge ?? "",
    command: Config.Cmd ?? [],
    containerLogs: null,
    entrypoints: [Config.Entrypoint ?? []].flat(),
    envs: [],
    exitCode: null,
    healthcheck: null,
    hostname: Config.Hostname,
    image: found.Image,
    init: HostConfig.Init ?? false,
    ipcMode: HostConfig.IpcMode ?? "",
    labels: [],
    logDriver: HostConfig.LogConfig?.Type ?? "",
    name: found.Name.slice(1),
    networkDatas: Object.entries(NetworkSettings.Networks).map(([networkName, endpoint]) => ({
      networkName,
      gateway: endpoint.Gateway,
      globalIpv6Address: endpoint.GlobalIPv6Address,
      globalIpv6PrefixLength: endpoint.GlobalIPv6PrefixLen,
      ipAddress: endpoint.IPAddress,
      ipPrefixLength: endpoint.IPPrefixLen,
      ipv6Gateway: endpoint.IPv6Gateway,
      macAddress: endpoint.MacAddress,
    })),
    platform: found.Platform,
    runtime: HostConfig.Runtime ?? "",
    securityOpts: (HostConfig.SecurityOpt as string[] | null) ?? [],
    shmSize: (HostConfig.ShmSize ?? 0) / MEBIBYTE,
    stopSignal: StopSignal,
    stopTimeout: StopTimeout,
  };
}

export const describeNetwork = (found: Docker.NetworkInspectInfo): Promised<Network> => ({
  driver: found.Driver,
  internal: found.Internal,
  ipamConfigs: (found.IPAM?.Config ?? []).map((range) => ({
    auxAddress: range.AuxiliaryAddresses as Record<string, string> | undefined,
    gateway: range.Gateway ?? "",
    ipRange: range.IPRange ?? "",
    subnet: range.Subnet,
  })),
  name: found.Name,
  options: found.Options ?? {},
  scope: found.Scope,
});

export const describeVolume = (found: Docker.VolumeInspectInfo): Promised<Volume> => ({
  driver: found.Driver,
  mountpoint: found.Mountpoint,
  name: found.Name,
});
