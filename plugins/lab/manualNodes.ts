import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf, prefixOf } from "../../lib/engine/containerName";
import { hasProcesses } from "../../lib/engine/containerState";
import { isByHand } from "../../lib/engine/manualNodes";
import { endContainer, removeContainer } from "../../lib/engine/remove";
import { runAside } from "../../lib/engine/spawnAsync";
import { certificateVolume } from "../../lib/settings/certificate";
import { LAB_LABEL } from "../../lib/engine/labels";
import { parseUrn } from "../protocol";
import { isUnknown, warnIn, type ResourceType } from "../resourceType";
import { diffParts } from "../diff";

/** The inputs, which are also the state. */
interface HandMadeNodesProperties {
  /** Value of the lab's label. The first versions had none. */
  labId?: string;
  /** Id of the lab's network. Some versions did not record it. */
  network?: string;
}

/**
 * Represents the manually added nodes. Only the deletion of this resource does something; see components/commands.ts.
 *
 * @param beforeRemoval gets the site's other containers, which the deletion removes too
 */
export const defineManualNodes = (
  beforeRemoval: (containers: Docker.ContainerInfo[]) => Promise<void>,
): ResourceType<HandMadeNodesProperties> => ({
  // Before Pulumi replaces the network, it asks with an unknown id what has to go first. Docker removes no network in use.
  diff: (last, news) =>
    isUnknown(news.network)
      ? { network: "update-replace" }
      : diffParts(["labId", "network"], last, news),

  /**
   * Removes the nodes with the lab's label, and those on its network. A node that never started is not on it.
   * `destroy` deletes this resource first.
   *
   * @throws if another container would later prevent the removal of the network
   */
  async delete({ labId, network: id }, { log, urn }) {
    const docker = connectDocker();
    const [containers, networks] = await Promise.all([
      docker.listContainers({ all: true }),
      docker.listNetworks(),
    ]);
    const network = networks.find(({ Id }) => Id === id)?.Name;
    const isIn = ({ NetworkSettings }: Docker.ContainerInfo) =>
      network !== undefined && network in NetworkSettings.Networks;
    const isOwn = ({ Labels }: Docker.ContainerInfo) =>
      labId !== undefined && Labels[LAB_LABEL] === labId;
    if (network) await refuseForeign(containers.filter(isIn), network, parseUrn(urn).stack);
    const byHand = containers.filter(
      (container) => isByHand(container.Labels) && (isOwn(container) || isIn(container)),
    );
    await Promise.all(
      byHand.map(async (node) => {
        await removeContainer(docker.getContainer(node.Id));
        log("info", `removed ${nameOf(node)}, which was added by hand`);
      }),
    );
    // Pulumi would stop one group of nodes after the other, and wait 10 s for each program that ignores SIGTERM. It also would
    // leave containers that are not in the state, after an interrupted update or with an older state.
    const others = containers.filter(
      (container) => isOwn(container) && !isByHand(container.Labels),
    );
    await beforeRemoval(others);
    await Promise.all(
      others.map(({ Id }) => endContainer(docker.getContainer(Id), warnIn({ log }))),
    );
    const certificates = network && certificateVolume(prefixOf(network));
    const { Volumes } = await docker.listVolumes();
    for (const { Name, Labels } of Volumes) {
      const isLog = labId && (Labels as typeof Labels | null)?.[LAB_LABEL] === labId;
      const what = isLog ? "collected logs" : "certificates and their private keys";
      if (!isLog && Name !== certificates) continue;
      log("info", `kept the ${what}; to remove them: docker volume rm ${Name}`);
    }
  },
});

/** Containers of a Swarm's tasks have labels of Swarm only. */
const OWN_LABEL = /^(dynamic-scaling-lab|com\.docker\.swarm)\./;

/** Ids of the resources in a stack. A provider gets only its own resource, so this asks the CLI. Empty if that fails. */
async function readRecordedIds(stack: string): Promise<(string | undefined)[]> {
  const exported = await runAside(["pulumi", "stack", "export", "--stack", stack]).catch(
    () => "{}",
  );
  const { deployment } = JSON.parse(exported) as { deployment?: { resources?: { id?: string }[] } };
  return deployment?.resources?.map(({ id }) => id) ?? [];
}

async function refuseForeign(connected: Docker.ContainerInfo[], network: string, stack: string) {
  const unlabelled = connected
    .filter(({ State }) => hasProcesses(State))
    .filter(({ Labels }) => !Object.keys(Labels).some((it) => OWN_LABEL.test(it)));
  if (unlabelled.length === 0) return;
  // Pulumi itself removes the containers that the program declares beside the site, such as a database.
  const recorded = await readRecordedIds(stack);
  const ways = unlabelled
    .filter(({ Id }) => !recorded.includes(Id))
    .map((it) => `docker network disconnect ${network} ${nameOf(it)}`);
  if (ways.length === 0) return;
  throw new Error(
    `nothing was removed, because other containers use the site's network; first run: ${ways.join(" && ")}`,
  );
}
