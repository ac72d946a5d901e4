/** The container that publishes the ports that several sites share; see hosting/sharedProxy.ts. */
import type Docker from "dockerode";
import { archiveOf } from "../../lib/engine/archive";
import { connectDocker, isNotFound, ignoreNotFound } from "../../lib/engine/connect";
import { LOGGING, type PublishedPort } from "../../lib/engine/containerPlan";
import { ignoreStopped } from "../../lib/engine/errors";
import { runInContainer } from "../../lib/engine/exec";
import { SHARED_PROXY_LABEL, LAB_LABEL, STACK_LABEL } from "../../lib/engine/labels";
import { poll } from "../../lib/engine/poll";
import { isReviewDryRun } from "../../lib/engine/pretend";
import { removeContainer } from "../../lib/engine/remove";
import { forceRemoveTag } from "../../lib/engine/removeImage";
import { diffParts } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { noEffects, type Effects } from "../../summary/effects";
import {
  LIST_SITES,
  sharedProxyNetworkOf,
  parseSites,
  renderSite,
  SITES_FOLDER,
  type SharedSite,
} from "../sharedProxy";
import {
  findReplacementReason,
  formatReplacement,
  toProxyImage,
  type Replacement,
} from "./sharedProxyUpgrade";

/** One site's entry in the shared proxy. */
export interface SharedProxyInputs extends Omit<SharedSite, "network"> {
  /** Name of the container. */
  container: string;
  version: number;
  network: { name: string; address: string };
  __ports: PublishedPort[];
  /** Name of the site's balancer, which may still hold these ports. */
  __balancer: string;
  /** Image of the balancer. */
  __image: string;
}

interface Inputs extends SharedProxyInputs {
  /** Set if this update replaces the container, or may do so. Added by the plugin. */
  replacesProxy?: Replacement;
}

export const sharedProxyResource: ResourceType<Inputs, { __effects?: Effects }> = {
  check: async (news, olds) => ({ ...news, replacesProxy: await planReplacement(news, olds) }),

  diff(last, news) {
    // A replacement deletes first: the site has to leave the old proxy before it gets the ports of the new one, and
    // the proxy has to leave the site's network before that network is deleted.
    const moved = Object.keys(diffParts(["container", "network"], last, news));
    return {
      ...diffParts(["names", "version", "title", "address", "__image"], last, news),
      ...Object.fromEntries(moved.map((path) => [path, "update-replace"])),
    };
  },

  triggers: ["replacesProxy"],

  begin({ container, replacesProxy }, { log, preview }) {
    if (!replacesProxy) return;
    log("warning", formatReplacement(container, replacesProxy));
    const interruptions = ["all sites behind the shared proxy are down if it is replaced"];
    return preview ? { __effects: { ...noEffects(), interruptions } } : {};
  },

  async apply(news, { log, signal }, last) {
    // Without names, the site stops sharing, and its balancer gets the ports back.
    if (news.names.length === 0) return removeSite(news, signal);
    await ensureRunning(news, last?.__image, signal);
    await connectSites(news, signal);
    await changeSite(news, renderSite(news), signal);
    await connectSites(news, signal);

    const { version } = toProxyImage(await connectDocker().getContainer(news.container).inspect());
    if (last && last.__image !== news.__image && version > news.version) {
      log(
        "warning",
        `sharePorts: ${news.container} keeps its image, which is from a newer version of scaling-lab; ` +
          `for security updates, run this in a site with that version, which briefly interrupts all sites: npx pulumi up --replace '**Image::*'`,
      );
    }
  },

  async read({ container, network: { name } }) {
    const { NetworkSettings, State } = await connectDocker().getContainer(container).inspect();
    // Empty names make the next update add the site again.
    return State.Running && name in NetworkSettings.Networks ? {} : { names: [] };
  },

  delete: (last, { signal }) => removeSite(last, signal),
};

/** Finds out whether the update replaces the container, so that the preview can say so. */
async function planReplacement(site: Inputs, olds?: Inputs): Promise<Replacement | undefined> {
  if (site.names.length === 0) return undefined;
  const last = olds?.container === site.container ? olds : undefined;
  const offered = { version: site.version, image: site.__image };
  if (isReviewDryRun) {
    // A review has no engine, so it assumes that the proxy runs the site's last image.
    const running = last && { version: last.version, image: last.__image };
    const reason = running && (await findReplacementReason(running, offered, running.image));
    return reason && { reason, interrupts: site.names };
  }
  const container = connectDocker().getContainer(site.container);
  const existing = await container.inspect().catch(ignoreNotFound);
  if (!existing) return undefined;
  const reason = await findReplacementReason(toProxyImage(existing), offered, last?.__image);
  if (!reason) return undefined;
  const { stdout = "" } = (await runInContainer(container, LIST_SITES).catch(ignoreStopped)) ?? {};
  const listed = parseSites(stdout).flatMap(({ names }) => names);
  return { reason, interrupts: [...new Set([...listed, ...site.names])] };
}

/** Removes a site from the shared proxy. The last site also removes the proxy. */
async function removeSite(site: Inputs, signal: AbortSignal): Promise<void> {
  const docker = connectDocker();
  const container = docker.getContainer(site.container);
  const existing = await container.inspect().catch(ignoreNotFound);
  // An unrelated container may have taken the name.
  if (existing && !(SHARED_PROXY_LABEL in existing.Config.Labels)) return;
  if (existing) {
    await container.start();
    await connectSites(site, signal);
    const remainingSites = await changeSite(site, "", signal);
    if (site.network.name in existing.NetworkSettings.Networks) {
      await docker.getNetwork(site.network.name).disconnect({ Container: site.container });
    }
    if (remainingSites > 0) return;
    await removeContainer(container);
  }
  // If the balancer still runs on the image, only the tag is removed.
  await forceRemoveTag(site.container);
  await docker.getVolume(site.container).remove().catch(ignoreNotFound);
  await docker.getNetwork(sharedProxyNetworkOf(site.container)).remove().catch(ignoreNotFound);
}

/**
 * Creates and starts the container if necessary, and replaces it if the site has a newer image for it.
 *
 * @param lastImage the site's image in its last update
 */
async function ensureRunning(
  site: Inputs,
  lastImage: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const container = connectDocker().getContainer(site.container);
  const existing = await container.inspect().catch(ignoreNotFound);
  const offered = { version: site.version, image: site.__image };
  const isOutdated =
    existing && (await findReplacementReason(toProxyImage(existing), offered, lastImage));
  if (existing && !isOutdated) {
    // Another site's update may have just created the container. In that case, give that update time to start it.
    const withinMs = existing.State.Status === "created" ? 5000 : 0;
    const isRunning = async () => (await container.inspect()).State.Running;
    await poll(isRunning, Boolean, { everyMs: 100, withinMs, signal });
    if (!existing.State.Running) await releasePorts(site, signal);
    await container.start();
    return;
  }
  // With a separate tag, the image stays exactly as long as the container.
  await connectDocker().getImage(site.__image).tag({ repo: site.container });
  try {
    if (existing) await replaceProxy(site, existing, signal);
    else await createProxy(site, signal);
  } catch (error) {
    ignoreConflict(error);
    await ensureRunning(site, lastImage, signal);
  }
}

/** The entries of the sites are in a volume, so the new container has them too. */
async function replaceProxy(
  site: Inputs,
  old: Docker.ContainerInspectInfo,
  signal: AbortSignal,
): Promise<void> {
  const docker = connectDocker();
  signal.throwIfAborted();
  await removeContainer(docker.getContainer(old.Id));
  await createProxy(site, signal);
  // Ctrl-C must not leave the other sites unreachable.
  await connectSites(site, new AbortController().signal);

  // The site that built the old image may be gone, so nothing else would remove it.
  const image = docker.getImage(old.Image);
  const details = await image.inspect().catch(ignoreNotFound);
  if (details?.RepoTags.length === 0)
    await image.remove().catch(ignoreNotFound).catch(ignoreConflict);
}

async function createProxy(site: Inputs, signal: AbortSignal): Promise<void> {
  const { container: name, __ports } = site;
  const docker = connectDocker();
  const network = sharedProxyNetworkOf(name);
  await docker.createNetwork({ Name: network, CheckDuplicate: true }).catch(ignoreConflict);
  const { IPAM }: Docker.NetworkInspectInfo = await docker.getNetwork(network).inspect();
  const keys = __ports.map((port) => [`${port.internal}/tcp`, port] as const);
  const bindings = keys.map(([key, { external, ip }]) => [
    key,
    [{ HostIp: ip, HostPort: String(external) }],
  ]);
  const created = await docker.createContainer({
    name,
    Image: name,
    Entrypoint: ["s6-svscan", "/etc/entrance"],
    Env: [`GATEWAY=${IPAM!.Config![0].Gateway}`],
    // The container is neither a node nor part of any one site.
    Labels: {
      [SHARED_PROXY_LABEL]: String(site.version),
      [LAB_LABEL]: "shared",
      [STACK_LABEL]: "",
    },
    ExposedPorts: Object.fromEntries(keys.map(([key]) => [key, {}])),
    HostConfig: {
      NetworkMode: network,
      PortBindings: Object.fromEntries(bindings) as object,
      RestartPolicy: { Name: "unless-stopped" },
      Mounts: [{ Type: "volume", Source: name, Target: SITES_FOLDER }],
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
  // Add the site before the start, so that the very first visitors reach it.
  const file = `${SITES_FOLDER}/${site.network.name}.cfg`;
  await created.putArchive(archiveOf(file, renderSite(site)), { path: "/" });
  await releasePorts(site, signal);
  await created.start();
}

/**
 * Stops the site's old balancer if it publishes the ports. This update replaces it anyway, but Pulumi may need this call's
 * worker for that. With a dependency on the new balancer, the ports would be closed about twice as long.
 */
async function releasePorts({ __balancer, __ports }: Inputs, signal: AbortSignal): Promise<void> {
  const docker = connectDocker();
  const balancer = await docker.getContainer(__balancer).inspect().catch(ignoreNotFound);
  const held = Object.values((balancer?.HostConfig.PortBindings ?? {}) as Docker.PortMap).flat();
  const isHeld = ({ external }: PublishedPort) =>
    held.some((binding) => binding?.HostPort === String(external));
  if (!balancer || !__ports.some(isHeld)) return;
  // After Ctrl-C, Pulumi would not create the next balancer.
  signal.throwIfAborted();
  const old = docker.getContainer(balancer.Id);
  await old.stop().catch(ignoreNotFound);
  // `stop` can return while the engine still cleans up the container's ports. `inspect` waits for that.
  await old.inspect().catch(ignoreNotFound);
}

/** Connects the proxy to the networks of all sites. Removes sites whose network is gone after an interrupted update. */
async function connectSites({ container: name }: Inputs, signal: AbortSignal): Promise<void> {
  const container = connectDocker().getContainer(name);
  const { stdout } = await runInContainer(container, LIST_SITES, { signal });
  for (const { network } of parseSites(stdout)) {
    const isConnected = async () =>
      network.name in (await container.inspect()).NetworkSettings.Networks;
    if (await isConnected()) continue;
    const EndpointConfig = { IPAMConfig: { IPv4Address: network.address } };
    const joining = connectDocker()
      .getNetwork(network.name)
      .connect({ Container: name, EndpointConfig }) as Promise<unknown>;
    await joining.catch(async (error: unknown) => {
      if (isNotFound(error)) {
        await changeSite({ container: name, network }, "", signal);
        return;
      }
      // Another site's update may have connected the proxy at the same time.
      if (!(await isConnected())) throw error;
    });
  }
}

/**
 * Writes a site's configuration, or removes the site if the text is empty.
 *
 * @returns the number of sites in the shared proxy
 */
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

function ignoreConflict(error: unknown): undefined {
  if ((error as { statusCode?: number }).statusCode !== 409) throw error;
}
