import { readFileSync } from "node:fs";
import type Docker from "dockerode";
import { archiveOf } from "../../engine/archive";
import { connectDocker } from "../../engine/connect";
import { ignoreRefusal } from "../../engine/errors";
import { readLastLoggedError } from "../../engine/logs";
import { poll } from "../../engine/poll";
import { removeContainer } from "../../engine/remove";
import { MEBIBYTE } from "../../engine/units";
import type { ResourceType } from "../resourceType";
import { toApi } from "./inputs";
import { toContainerOutputs } from "./outputs";
import { containerCheckAndDiff, ENDPOINT, LIMITS, PROPERTIES, type Inputs } from "./properties";
import { pullMissing } from "./remoteImage";

export const container: ResourceType<Inputs> = {
  ...containerCheckAndDiff,

  diff(last, news) {
    // After a refresh, the official provider records the container's first network instead of the default mode.
    const isDefault =
      news.networkMode === "bridge" && last.networkMode === last.networksAdvanced?.[0]?.name;
    return containerCheckAndDiff.diff(isDefault ? { ...last, networkMode: "bridge" } : last, news);
  },

  async apply(inputs, { id, signal }, last) {
    const target = last
      ? connectDocker().getContainer(id)
      : await createContainerFromInputs(inputs, signal);
    if (last) {
      await target.update(toApi(inputs, LIMITS).HostConfig as object);
      if (inputs.start && inputs.mustRun) await target.start();
    }
    return { ...toOutputs(inputs, await target.inspect()), id: target.id };
  },

  async read(inputs, { id }) {
    const { memory, memorySwap, mustRun, ports = [] } = inputs;
    const info = await connectDocker().getContainer(id).inspect();
    const { HostConfig, State } = info;
    const hasLostPorts = mustRun && !State.Running && ports.length > 0;
    return {
      restart: HostConfig.RestartPolicy?.Name,
      memory: readLimit(memory, HostConfig.Memory),
      memorySwap: readLimit(memorySwap, HostConfig.MemorySwap),
      // As with the official provider, the next update starts a stopped container, or replaces it if it has ports.
      mustRun: mustRun && State.Running,
      ...(hasLostPorts && { ports: undefined }),
      outputs: toOutputs(inputs, info),
    };
  },

  async delete({ destroyGraceSeconds = 0, removeVolumes }, { id }) {
    const target = connectDocker().getContainer(id);
    // A container that cannot be stopped is removed anyway.
    await target.stop({ t: destroyGraceSeconds }).catch(ignoreRefusal);
    await removeContainer(target, removeVolumes);
  },
};

function toOutputs(inputs: Inputs, info: Docker.ContainerInspectInfo): object {
  const ports = inputs.ports?.map((port) => {
    // A stopped container has no ports.
    const hostPort = info.NetworkSettings.Ports?.[keyOf(port)]?.[0].HostPort ?? 0;
    return { ...port, external: port.external ?? Number(hostPort) };
  });
  return { ...toContainerOutputs(info), ...inputs, ports };
}

interface CreateOptions {
  /** Whether the engine removes the container when it exits. */
  autoRemove?: boolean;
  beforeStart?: (created: Docker.Container) => Promise<void>;
}

/** Finds what the official provider refuses only when it creates a container, which can be after deleting the old one. The spares ask this first. */
export function findInvalidArgument(inputs: Inputs): string | undefined {
  const { networkMode = "", networksAdvanced = [], uploads = [] } = inputs;
  if (/^(none$|host$|container:)/.test(networkMode) && networksAdvanced.length > 0) {
    return (
      `networkMode: got "${networkMode}", expected no such mode, because the container also joins ` +
      `the network ${networksAdvanced[0].name}`
    );
  }
  for (const { content, contentBase64, file, source } of uploads) {
    const count = [content, contentBase64, source].filter(Boolean).length;
    if (count === 1) continue;
    const problem = `uploads: got ${count > 1 ? "several values" : "no content"} for ${file}, expected one of content, contentBase64 and source`;
    return count > 1 ? problem : `${problem}; for an empty file, write: source: "/dev/null"`;
  }
  return undefined;
}

/** @param signal aborts the wait for an image pull or a health check */
export async function createContainerFromInputs(
  inputs: Inputs,
  signal?: AbortSignal,
  { autoRemove, beforeStart }: CreateOptions = {},
): Promise<Docker.Container> {
  const docker = connectDocker();
  const { image, name, platform, networksAdvanced = [], uploads = [] } = inputs;
  await pullMissing({ name: image, platform }, signal);
  const body = toCreateOptions(inputs);
  if (autoRemove) body.HostConfig!.AutoRemove = true;
  const options = { _query: { name, platform }, _body: body } as object;
  const created = await docker.createContainer(options);
  try {
    // Older engines accept only one network when a container is created.
    for (const network of networksAdvanced.slice(1)) {
      const EndpointConfig = toApi(network, ENDPOINT);
      await docker.getNetwork(network.name).connect({ Container: created.id, EndpointConfig });
    }
    for (const upload of uploads) {
      const { file, executable, permissions = executable ? "0744" : "0644" } = upload;
      const content = upload.source
        ? readFileSync(upload.source)
        : upload.content || Buffer.from(upload.contentBase64 ?? "", "base64");
      await created.putArchive(archiveOf(file, content, parseInt(permissions, 8)), { path: "/" });
    }
    await beforeStart?.(created);
    if (inputs.start) await created.start();
    if (inputs.wait) await waitUntilHealthy(created, inputs.waitTimeout!, signal);
    return created;
  } catch (error) {
    await removeContainer(created);
    throw error;
  }
}

async function waitUntilHealthy(created: Docker.Container, seconds: number, signal?: AbortSignal) {
  const read = async () => (await created.inspect()).State.Health?.Status;
  const isSettled = (status?: string) => !status || status === "healthy";
  const status = await poll(read, isSettled, { everyMs: 200, withinMs: seconds * 1000, signal });
  if (status === "healthy") return;
  if (!status) throw new Error("wait: got true, expected also a healthcheck");
  const logTail = (await readLastLoggedError(created)) ?? "";
  throw new Error(`waitTimeout: the container is ${status} after ${seconds} seconds. ${logTail}`);
}

type Port = NonNullable<Inputs["ports"]>[number];
const keyOf = ({ internal, protocol }: Port) => `${internal}/${protocol}`;

const toKeys = (keys: string[]) => Object.fromEntries(keys.map((key) => [key, {}]));

/** Translates the inputs into the request body for Docker's API. */
export function toCreateOptions(inputs: Inputs): Docker.ContainerCreateOptions {
  const { capabilities, devices = [], ports = [], volumes = [], networksAdvanced = [] } = inputs;
  const [network] = networksAdvanced;
  const fullDevices = devices.map((device) => ({ containerPath: device.hostPath, ...device }));
  const options: Docker.ContainerCreateOptions = toApi(
    { ...inputs, devices: fullDevices },
    PROPERTIES,
  );
  const PortBindings: Record<string, { HostIp?: string; HostPort: string }[]> = {};
  for (const port of ports) {
    const binding = { HostIp: port.ip, HostPort: String(port.external ?? "") };
    PortBindings[keyOf(port)] ??= [];
    PortBindings[keyOf(port)].push(binding);
  }
  return {
    ...options,
    ExposedPorts: toKeys(Object.keys(PortBindings)),
    // Docker creates an anonymous volume for each path that no bind covers.
    Volumes: toKeys(volumes.flatMap(({ containerPath }) => containerPath ?? [])),
    ...(network && {
      NetworkingConfig: { EndpointsConfig: { [network.name]: toApi(network, ENDPOINT) } },
    }),
    HostConfig: {
      ...options.HostConfig,
      // Otherwise, the container would also be in Docker's default network.
      ...(network && { NetworkMode: network.name }),
      PortBindings,
      Binds: volumes.flatMap(({ hostPath, volumeName = hostPath, ...volume }) => {
        const mode = [volume.readOnly ? "ro" : "rw", volume.selinuxRelabel].filter(Boolean).join();
        return volumeName ? `${volumeName}:${volume.containerPath}:${mode}` : [];
      }),
      VolumesFrom: volumes.flatMap(({ fromContainer }) => fromContainer ?? []),
      CapAdd: capabilities?.adds,
      CapDrop: capabilities?.drops,
    },
  };
}

/**
 * The memory limit in MiB. An engine that cannot limit memory, or memory plus swap, drops the limit and reports 0
 * or -1. That would happen again after every update, so it does not count as drift.
 */
function readLimit(declared: number | undefined, reportedBytes = 0): number | undefined {
  return declared && reportedBytes > 0 ? reportedBytes / MEBIBYTE : declared;
}
