/** The outputs that the official provider computes from what the engine reports. A program can read any of them. */
import type { Container, Network, Volume } from "@pulumi/docker";
import type { Output, Unwrap } from "@pulumi/pulumi";
import type Docker from "dockerode";
import { MEBIBYTE } from "../../engine/units";

/** The outputs that the SDK's types promise to be defined, except those that every resource has. */
type RequiredOutputs<Resource> = {
  [
    Key in Exclude<keyof Resource, "id" | "urn"> as Resource[Key] extends Output<infer Value>
      ? undefined extends Value
        ? never
        : Key
      : never
  ]: Unwrap<Resource[Key]> | null;
};

/** Settings that are missing from dockerode's types. */
interface StopSettings {
  StopSignal?: string;
  StopTimeout?: number;
}

/** Declared inputs override these values. A value is `null` where the official provider has none either. */
export function toContainerOutputs(info: Docker.ContainerInspectInfo): RequiredOutputs<Container> {
  const { Config, HostConfig, NetworkSettings } = info;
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
    image: info.Image,
    init: HostConfig.Init ?? false,
    ipcMode: HostConfig.IpcMode ?? "",
    labels: [],
    logDriver: HostConfig.LogConfig?.Type ?? "",
    name: info.Name.slice(1),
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
    platform: info.Platform,
    runtime: HostConfig.Runtime ?? "",
    securityOpts: (HostConfig.SecurityOpt as string[] | null) ?? [],
    shmSize: (HostConfig.ShmSize ?? 0) / MEBIBYTE,
    stopSignal: StopSignal,
    stopTimeout: StopTimeout,
  };
}

export const toNetworkOutputs = (info: Docker.NetworkInspectInfo): RequiredOutputs<Network> => ({
  driver: info.Driver,
  internal: info.Internal,
  ipamConfigs: (info.IPAM?.Config ?? []).map((range) => ({
    auxAddress: range.AuxiliaryAddresses as Record<string, string> | undefined,
    gateway: range.Gateway ?? "",
    ipRange: range.IPRange ?? "",
    subnet: range.Subnet,
  })),
  name: info.Name,
  options: info.Options ?? {},
  scope: info.Scope,
});

export const toVolumeOutputs = (info: Docker.VolumeInspectInfo): RequiredOutputs<Volume> => ({
  driver: info.Driver,
  mountpoint: info.Mountpoint,
  name: info.Name,
});
