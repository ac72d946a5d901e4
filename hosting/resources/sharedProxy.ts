/** The container that has the ports of several sites; see hosting/sharedProxy.ts. */
import type * as pulumi from "@pulumi/pulumi";
import type Docker from "dockerode";
import { archiveOf } from "../../lib/engine/archive";
import { connectDocker, isNotFound, orGone } from "../../lib/engine/connect";
import { LOGGING, type PublishedPort } from "../../lib/engine/containerPlan";
import { runInContainer } from "../../lib/engine/exec";
import { ENTRANCE_LABEL, LAB_LABEL, STACK_LABEL } from "../../lib/engine/labels";
import { poll } from "../../lib/engine/poll";
import { removeContainer } from "../../lib/engine/remove";
import {
  ENTRANCE_VERSION,
  LIST_SITES,
  networkOf,
  parseSites,
  renderSite,
  SITES,
  type SharedSite,
} from "../sharedProxy";
import type { ResourceType } from "../../plugins/resourceType";
import { diffParts } from "../../plugins/diff";

/** The place of one site in the entrance. */
export interface EntranceInputs extends Omit<SharedSite, "network"> {
  /** Name of the container. */
  container: string;
  version: number;
  network: { name: pulumi.Input<string>; address: string };
  __ports: PublishedPort[];
  /** Name of the site's balancer. It can still have these ports. */
  __balancer: string;
  /** Image of the balancer. */
  __image: pulumi.Input<string>;
}

type Inputs = pulumi.Unwrap<EntranceInputs>;

export const entrance: ResourceType<Inputs> = {
  diff(last, news) {
    // The site leaves one container before it gets ports of the next one, and its network before that is deleted.
    const moved = Object.keys(diffParts(["container", "network"], last, news));
    return {
      ...diffParts(["names", "version", "title", "address"], last, news),
      ...Object.fromEntries(moved.map((path) => [path, "update-replace"])),
    };
  },

  async apply(news, { signal }) {
    // The balancer gets its ports back.
    if (news.names.length === 0) return leave(news, signal);
    await open(news, signal);
    await connectSites(news, signal);
    await changeSite(news, renderSite(news), signal);
    await connectSites(news, signal);
  },

  async read({ container, network: { name } }) {
    const { NetworkSettings, State } = await connectDocker().getContainer(container).inspect();
    // The next update lets the site in again.
    return State.Running && name in NetworkSettings.Networks ? {} : { names: [] };
  },

  delete: (last, { signal }) => leave(last, signal),
};

/** The last site removes the container. */
async function leave(site: Inputs, signal: AbortSignal): Promise<void> {
  const docker = connectDocker();
  const container = docker.getContainer(site.container);
  const found = await container.inspect().catch(orGone);
  // Somebody else's container can have taken the name.
  if (found && !(ENTRANCE_LABEL in found.Config.Labels)) return;
  if (found) {
    await container.start();
    await connectSites(site, signal);
    const left = await changeSite(site, "", signal);
    if (site.network.name in found.NetworkSettings.Networks) {
      await docker.getNetwork(site.network.name).disconnect({ Container: site.container });
    }
    if (left > 0) return;
    await removeContainer(container);
  }
  // If the balancer still runs on the image, only the name goes.
  await docker.getImage(site.container).remove({ force: true }).catch(orGone);
  await docker.getVolume(site.container).remove().catch(orGone);
  await docker.getNetwork(networkOf(site.container)).remove().catch(orGone);
}

/** Starts the container, unless it runs. Replaces it if it is older. */
async function open(site: Inputs, signal: AbortSignal): Promise<void> {
  const docker = connectDocker();
  const container = docker.getContainer(site.container);
  const found = await container.inspect().catch(orGone);
  const isOld = found && Number(found.Config.Labels[ENTRANCE_LABEL]) < ENTRANCE_VERSION;
  if (found && !isOld) {
    // The update of another site can have created it just now. That one also starts it.
    const withinMs = found.State.Status === "created" ? 5000 : 0;
    const isRunning = async () => (await container.inspect()).State.Running;
    await poll(isRunning, Boolean, { everyMs: 100, withinMs, signal });
    return void (await container.start());
  }
  try {
    if (isOld) await removeContainer(docker.getContainer(found.Id));
    await create(site, signal);
  } catch (error) {
    unlessTaken(error);
    await open(site, signal);
  }
}

async function create(site: Inputs, signal: AbortSignal): Promise<void> {
  const { container: name, __balancer, __image, __ports } = site;
  const docker = connectDocker();
  const network = networkOf(name);
  await docker.createNetwork({ Name: network, CheckDuplicate: true }).catch(unlessTaken);
  const { IPAM }: Docker.NetworkInspectInfo = await docker.getNetwork(network).inspect();
  const keys = __ports.map((port) => [`${port.internal}/tcp`, port] as const);
  const bindings = keys.map(([key, { external, ip }]) => [
    key,
    [{ HostIp: ip, HostPort: String(external) }],
  ]);
  // With its own name, the image stays as long as the container, and not longer.
  await docker.getImage(__image).tag({ repo: name });
  const created = await docker.createContainer({
    name,
    Image: name,
    Entrypoint: ["s6-svscan", "/etc/entrance"],
    Env: [`GATEWAY=${IPAM!.Config![0].Gateway}`],
    // It is neither a node nor a part of one site.
    Labels: {
      [ENTRANCE_LABEL]: String(ENTRANCE_VERSION),
      [LAB_LABEL]: "shared",
      [STACK_LABEL]: "",
    },
    ExposedPorts: Object.fromEntries(keys.map(([key]) => [key, {}])),
    HostConfig: {
      NetworkMode: network,
      PortBindings: Object.fromEntries(bindings) as object,
      RestartPolicy: { Name: "unless-stopped" },
      Mounts: [{ Type: "volume", Source: name, Target: SITES }],
      Memory: 2 ** 30,
      MemorySwap: 2 ** 30,
      CapDrop: ["ALL"],
      CapAdd: ["KILL", "SETGID", "SETUID"],
      SecurityOpt: ["no-new-privileges"],
      // No packet may pass from one site's network to another.
      Sysctls: { "net.ipv4.ip_forward": "0" },
      LogConfig: { Type: LOGGING.driver, Config: LOGGING.options },
    },
  });
  // The first visitors already find the site.
  const file = `${SITES}/${site.network.name}.cfg`;
  await created.putArchive(archiveOf(file, renderSite(site)), { path: "/" });
  const isHeld = async () => {
    const balancer = await docker.getContainer(__balancer).inspect().catch(orGone);
    const held = Object.values((balancer?.HostConfig.PortBindings ?? {}) as Docker.PortMap).flat();
    return __ports.some(({ external }) => held.some((it) => it?.HostPort === String(external)));
  };
  await poll(isHeld, (it) => !it, { everyMs: 50, withinMs: 60_000, signal });
  await created.start();
}

/** Lets the container reach the balancers of all sites. Removes those whose network is gone, after an interrupted update. */
async function connectSites({ container: name }: Inputs, signal: AbortSignal): Promise<void> {
  const container = connectDocker().getContainer(name);
  const { stdout } = await runInContainer(container, LIST_SITES, { signal });
  for (const { network } of parseSites(stdout)) {
    const isIn = async () => network.name in (await container.inspect()).NetworkSettings.Networks;
    if (await isIn()) continue;
    const EndpointConfig = { IPAMConfig: { IPv4Address: network.address } };
    const joining = connectDocker()
      .getNetwork(network.name)
      .connect({ Container: name, EndpointConfig }) as Promise<unknown>;
    await joining.catch(async (error: unknown) => {
      if (isNotFound(error)) await changeSite({ container: name, network }, "", signal);
      // The update of another site can connect it at the same time.
      else if (!(await isIn())) throw error;
    });
  }
}

/** @returns the number of sites in the entrance */
async function changeSite(
  { container: name, network }: Pick<Inputs, "container" | "network">,
  text: string,
  signal: AbortSignal,
): Promise<number> {
  const container = connectDocker().getContainer(name);
  const command = ["change-site", network.name];
  const result = await runInContainer(container, command, { stdin: text, signal });
  const { exitCode, stderr, stdout } = result;
  if (exitCode !== 0) throw new Error(`${name}: ${(stderr || stdout).trim()}`);
  return Number(stdout);
}

function unlessTaken(error: unknown): undefined {
  if ((error as { statusCode?: number }).statusCode !== 409) throw error;
}
