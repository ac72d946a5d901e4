import type Docker from "dockerode";
import { connectDocker } from "../lib/engine/connect";
import { nameOf, prefixOf } from "../lib/engine/containerName";
import { hasProcesses } from "../lib/engine/containerState";
import { ProgramFailed, ignoreCodes, ignoreErrors } from "../lib/engine/errors";
import { LAB_LABEL } from "../lib/engine/labels";
import { isManuallyAdded } from "../lib/engine/manualNodes";
import { stopAndRemoveContainer, removeContainer } from "../lib/engine/remove";
import { spawnAsync } from "../lib/engine/spawnAsync";
import { NETWORK_NAME } from "../lib/plan/topology";
import { diffParts } from "../lib/provider/diff";
import { parseUrn } from "../lib/provider/protocol";
import { isUnknown, toWarnOptions, type ResourceType } from "../lib/provider/resourceType";
import { certificateVolume } from "../lib/settings/certificate";
import { parseStackExport } from "../lib/state/stackExport";
import { formatKept } from "./keptVolumes";

/** The inputs, which are also the state. */
export interface ManualNodesInputs {
  /** Value of the lab's label. The oldest states have none. */
  labId?: string;
  /** Id of the lab's network. Some older states have none. */
  network?: string;
}

/**
 * Represents the manually added nodes. Only the deletion of this resource does something; see components/release.ts.
 *
 * @param beforeRemoval gets the site's other containers, which the deletion removes too
 */
export const defineManualNodes = (
  beforeRemoval: (containers: Docker.ContainerInfo[]) => Promise<void>,
): ResourceType<ManualNodesInputs> => ({
  // Before Pulumi replaces the network, it calls `diff` with an unknown id to learn what must be deleted first. Docker
  // cannot remove a network that is in use.
  diff: (last, news) =>
    isUnknown(news.network)
      ? { network: "update-replace" }
      : diffParts(["labId", "network"], last, news),

  /**
   * Removes the nodes that have the lab's label or are on its network. A node that never started is not on the network.
   * `destroy` deletes this resource first.
   *
   * @throws if another container or service would later prevent the removal of the network
   */
  async delete({ labId, network: id }, { log, urn }) {
    const docker = connectDocker();
    const [containers, networks] = await Promise.all([
      docker.listContainers({ all: true }),
      docker.listNetworks(),
    ]);
    const { Driver, Name: network } = networks.find(({ Id }) => Id === id) ?? {};
    if (Driver === "overlay") await checkForeignServices(id!, parseUrn(urn).stack);
    const isOnNetwork = ({ NetworkSettings }: Docker.ContainerInfo) =>
      network !== undefined && network in NetworkSettings.Networks;
    const hasLabId = ({ Labels }: Docker.ContainerInfo) =>
      labId !== undefined && Labels[LAB_LABEL] === labId;
    if (network) {
      await checkForeignContainers(containers.filter(isOnNetwork), network, parseUrn(urn).stack);
    }
    const manualNodes = containers.filter(
      (container) =>
        isManuallyAdded(container.Labels) && (hasLabId(container) || isOnNetwork(container)),
    );
    await Promise.all(
      manualNodes.map(async (node) => {
        await removeContainer(docker.getContainer(node.Id));
        log("info", `removed the manually added node ${nameOf(node)}`);
      }),
    );
    // Pulumi would stop the groups of nodes one by one, and wait 10 s for each program that ignores SIGTERM. It would
    // also leave behind containers that are not in the state, after an interrupted update or with an older state.
    const managed = containers.filter(
      (container) => hasLabId(container) && !isManuallyAdded(container.Labels),
    );
    await beforeRemoval(managed);
    await Promise.all(
      managed.map(({ Id }) =>
        stopAndRemoveContainer(docker.getContainer(Id), toWarnOptions({ log })),
      ),
    );
    const certificates = network && certificateVolume(prefixOf(network, NETWORK_NAME));
    const { Volumes } = await docker.listVolumes();
    for (const { Name, Labels } of Volumes) {
      const isLog = labId && (Labels as typeof Labels | null)?.[LAB_LABEL] === labId;
      const contents = isLog ? "collected logs" : "certificates and their private keys";
      if (!isLog && Name !== certificates) continue;
      log("info", formatKept(`the ${contents}; to remove them: docker volume rm ${Name}`));
    }
  },
});

/** Labels of the site's containers. The containers of Swarm tasks have only Swarm's labels. */
const KNOWN_LABEL = /^(dynamic-scaling-lab|com\.docker\.swarm)\./;

/** Ids of a stack's resources; empty on an error. A provider sees only its own resource, so this runs the CLI. */
async function readRecordedIds(stack: string): Promise<(string | undefined)[]> {
  const exported = await spawnAsync(["pulumi", "stack", "export", "--stack", stack])
    .catch(ignoreErrors(ProgramFailed))
    .catch(ignoreCodes("ENOENT"));
  return parseStackExport(exported ?? "{}").resources.map(({ id }) => id);
}

async function checkForeignContainers(
  connected: Docker.ContainerInfo[],
  network: string,
  stack: string,
) {
  const unlabelled = connected
    .filter(({ State }) => hasProcesses(State))
    .filter(({ Labels }) => !Object.keys(Labels).some((label) => KNOWN_LABEL.test(label)));
  if (unlabelled.length === 0) return;
  // Pulumi itself removes the containers that the program declares beside the site, such as a database.
  const recorded = await readRecordedIds(stack);
  const commands = unlabelled
    .filter(({ Id }) => !recorded.includes(Id))
    .map((container) => `docker network disconnect ${network} ${nameOf(container)}`);
  if (commands.length === 0) return;
  throw new Error(
    `nothing was removed, because other containers use the site's network; first run: ${commands.join(" && ")}`,
  );
}

async function checkForeignServices(networkId: string, stack: string): Promise<void> {
  const connected = (await connectDocker().listServices()).filter(
    ({ Spec }) =>
      !Spec?.Labels?.[LAB_LABEL] &&
      Spec?.TaskTemplate?.Networks?.some(({ Target }) => Target === networkId),
  );
  if (connected.length === 0) return;
  const recorded = await readRecordedIds(stack);
  const names = connected.filter(({ ID }) => !recorded.includes(ID)).map(({ Spec }) => Spec!.Name);
  if (names.length === 0) return;
  throw new Error(
    `nothing was removed, because other services use the site's network: ${names.sort().join(", ")}; ` +
      "first remove them with `docker stack rm` or `docker service rm`, which keep their named volumes",
  );
}
