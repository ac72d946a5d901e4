/** Maps the properties of `docker.Container` to Docker's API. */
import type { ContainerArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { MEBIBYTE } from "../../engine/units";
import { readDuration } from "../../text/duration";
import {
  applyDefaults,
  compareInputs,
  LABELS,
  buildPropertyTable,
  type PropertyTable,
} from "./inputs";

export type Inputs = Unwrap<ContainerArgs>;

/** A size in MiB. For Docker, -1 means no limit. */
const size = (to: string) => ({
  to,
  as: (mebibytes: number) => (mebibytes > 0 ? mebibytes * MEBIBYTE : mebibytes),
});

/** A duration such as `1m30s`. */
const time = (to: string) => ({
  to,
  as: (duration: string) => Math.round(readDuration(duration) * 1e9),
});

/** What Docker can change while the container runs. */
export const LIMITS: PropertyTable = {
  ...buildPropertyTable("cpuPeriod cpuQuota cpuShares cpuSet:CpusetCpus", "HostConfig."),
  ...buildPropertyTable(
    "restart:Name maxRetryCount:MaximumRetryCount",
    "HostConfig.RestartPolicy.",
  ),
  memory: size("HostConfig.Memory"),
  memoryReservation: size("HostConfig.MemoryReservation"),
  memorySwap: size("HostConfig.MemorySwap"),
};

/** Properties that only control the provider, and are not sent to Docker. */
const PROVIDER_ONLY: PropertyTable = {
  start: {},
  mustRun: {},
  wait: {},
  waitTimeout: {},
  destroyGraceSeconds: {},
  removeVolumes: {},
  containerReadRefreshTimeoutMilliseconds: {},
};

/** The settings of a container in one of its networks. */
export const ENDPOINT: PropertyTable = {
  ...buildPropertyTable("aliases macAddress gwPriority"),
  ...buildPropertyTable("ipv4Address:IPv4Address ipv6Address:IPv6Address", "IPAMConfig."),
  name: {},
};

export const PROPERTIES: PropertyTable = {
  ...LIMITS,
  ...PROVIDER_ONLY,
  name: {},
  platform: {},
  ...buildPropertyTable("image hostname domainname user workingDir tty stopSignal stopTimeout"),
  ...buildPropertyTable("command:Cmd entrypoints:Entrypoint envs:Env stdinOpen:OpenStdin"),
  ...buildPropertyTable(
    `cgroupParent cgroupnsMode deviceCgroupRules dns dnsOpts:DnsOptions dnsSearches:DnsSearch groupAdds:GroupAdd init
     ipcMode logDriver:LogConfig.Type logOpts:LogConfig.Config networkMode pidMode privileged publishAllPorts
     readOnly:ReadonlyRootfs runtime securityOpts:SecurityOpt storageOpts:StorageOpt sysctls tmpfs usernsMode`,
    "HostConfig.",
  ),
  shmSize: size("HostConfig.ShmSize"),
  cpus: { to: "HostConfig.NanoCpus", as: (cpus: string) => Math.round(Number(cpus) * 1e9) },
  labels: LABELS,
  healthcheck: {
    to: "Healthcheck",
    of: {
      ...buildPropertyTable("tests:Test retries"),
      interval: time("Interval"),
      timeout: time("Timeout"),
      startPeriod: time("StartPeriod"),
      startInterval: time("StartInterval"),
    },
  },
  ulimits: { to: "HostConfig.Ulimits", of: buildPropertyTable("name soft hard") },
  hosts: {
    to: "HostConfig.ExtraHosts",
    of: buildPropertyTable("host ip"),
    as: (hosts: NonNullable<Inputs["hosts"]>) => hosts.map(({ host, ip }) => `${host}:${ip}`),
  },
  devices: {
    to: "HostConfig.Devices",
    of: buildPropertyTable(
      "hostPath:PathOnHost containerPath:PathInContainer permissions:CgroupPermissions",
    ),
  },
  mounts: {
    to: "HostConfig.Mounts",
    of: {
      ...buildPropertyTable("target source type readOnly"),
      bindOptions: { to: "BindOptions", of: buildPropertyTable("propagation") },
      tmpfsOptions: { to: "TmpfsOptions", of: buildPropertyTable("mode sizeBytes") },
      volumeOptions: {
        to: "VolumeOptions",
        of: {
          ...buildPropertyTable(
            "noCopy subpath driverName:DriverConfig.Name driverOptions:DriverConfig.Options",
          ),
          labels: LABELS,
        },
      },
    },
  },
  // Each of the following maps to several fields of Docker's API: see container.ts.
  capabilities: { of: buildPropertyTable("adds drops") },
  networksAdvanced: { of: ENDPOINT },
  ports: { of: buildPropertyTable("internal external ip protocol") },
  uploads: {
    of: buildPropertyTable("file content contentBase64 source sourceHash executable permissions"),
  },
  volumes: {
    of: buildPropertyTable(
      "containerPath fromContainer hostPath readOnly selinuxRelabel volumeName",
    ),
  },
};

/** The defaults that the official provider adds to the inputs. */
const DEFAULTS = {
  "": {
    networkMode: "bridge",
    restart: "no",
    mustRun: true,
    start: true,
    removeVolumes: true,
    waitTimeout: 60,
    containerReadRefreshTimeoutMilliseconds: 15000,
  },
  devices: { permissions: "rwm" },
  healthcheck: { interval: "0s", timeout: "0s", startPeriod: "0s", startInterval: "0s" },
  ports: { ip: "0.0.0.0", protocol: "tcp" },
  volumes: { readOnly: false },
};

/** Unlike `check`, this keeps the properties that only the official provider supports. Docker does not get them. */
export const withDefaults = (inputs: Inputs) => applyDefaults(inputs, DEFAULTS) as Inputs;

export const containerCheckAndDiff = compareInputs<Inputs>(
  PROPERTIES,
  (property) => (property in PROVIDER_ONLY || property in LIMITS ? "update" : "replace"),
  DEFAULTS,
);
