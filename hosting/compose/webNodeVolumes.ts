/** Finds the anonymous volumes of an application without a compose file, whose nodes have no label with a project. */
import type Docker from "dockerode";
import { findNameBeforeParking, nameOf } from "../../lib/engine/containerName";
import { keepsVolumes } from "../../lib/engine/labels";
import { listAnonymousVolumes } from "./anonymousVolumes";
import { imageProjectOf, type ProjectVolumes, type VolumeRecords } from "./volumeRecord";

type Container = Pick<Docker.ContainerInfo, "Id" | "Labels" | "Mounts" | "Names">;

/** @returns undefined unless the container is a regular node of the web service, such as `shop-s2` */
export function parseWebNode(container: Container) {
  const name = nameOf(container);
  const match = /^(.*)(s\d+)$/.exec(findNameBeforeParking(name) ?? name);
  if (!match || !keepsVolumes(container.Labels)) return undefined;
  return { project: imageProjectOf(match[1]), node: match[2] };
}

/**
 * The volumes of `s1`, and of each other node that has its own. Nodes get their own only in a site that began with
 * 0.7.0 or older, and such volumes are never merged.
 *
 * @param containers of one site; where a node has none, its record counts
 */
export function findNodeVolumes(
  project: string,
  containers: Container[],
  volumes: ProjectVolumes,
): VolumeRecords {
  const found = { ...volumes.records };
  // A parked container comes last, because it returns in the place of its successor.
  for (const container of containers.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)))) {
    const parsed = parseWebNode(container);
    if (parsed?.project !== project) continue;
    found[parsed.node] = { ...found[parsed.node], ...listAnonymousVolumes(container, volumes) };
  }
  const shared = Object.values(found.s1 ?? {});
  const hasOwn = ([node, names]: [string, object]) =>
    Object.values(names).some((name: string) => node === "s1" || !shared.includes(name));
  return Object.fromEntries(Object.entries(found).filter(hasOwn));
}
