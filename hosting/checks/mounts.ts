import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import type Docker from "dockerode";
import type { BackendFindings, Check } from "../../lib/checks/host";
import { nodeOf } from "../compose/containers";
import { listSharedMounts } from "../compose/sharedData";
import { listStored } from "../stored";
import { asOriginal } from "../../lib/pulumi/asOriginal";
import { findLostMount } from "../../lib/engine/mounts";
import type { Sources } from "../compose/buildContexts";

interface MountedPath {
  /** Name of the service. */
  name: string;
  path: string;
}

/** The files and folders of this computer that the services of a compose file mount. */
export function listMounts({ compose }: Sources): MountedPath[] {
  const { services = {}, secrets = {}, configs = {} } = compose?.model ?? {};
  const mounts: MountedPath[] = [];
  for (const [name, service] of Object.entries(services)) {
    const add = (path?: string) => {
      if (path && existsSync(path)) mounts.push({ name, path });
    };
    for (const { type, source } of service.volumes ?? []) {
      if (type === "bind") add(source);
    }
    for (const { source } of service.secrets ?? []) add(secrets[source]?.file);
    for (const { source } of service.configs ?? []) add(configs[source]?.file);
  }
  return mounts;
}

/** Refuses mounts of files that exist only on this computer. Docker would create empty folders on the server. */
export const checkMounts: Check = ({ topology }, { engine, missing = [] }) =>
  listMounts(topology.app)
    .filter(({ path }) => missing.includes(path))
    .map(
      ({ name, path }) =>
        `app: ${name} mounts ${path}, which is on this computer, but not on the server ${engine.address}; ` +
        "copy it into the image with COPY in the Dockerfile, or use a volume",
    );

/**
 * Refuses to take a service away from the data in a bind mount, such as `./data`, only because the update runs in
 * another clone. If the old path is gone, the user has moved the project with its data.
 */
export const checkMovedData: Check = ({ topology }, { engine, recorded }) => {
  const { folder, model } = asOriginal(topology.app.compose!);
  const problems: string[] = [];
  for (const part of listStored(recorded, "ComposeServices")) {
    if (part.__project !== model.name) continue;
    for (const [name, deployed] of Object.entries(part.services)) {
      const declared = (model.services[name]?.volumes ?? []).map(({ source }) => source);
      for (const { source, type } of listSharedMounts(deployed)) {
        const here = resolve(folder, relative(part.__folder, source));
        const isMoved = type === "bind" && here !== source && declared.includes(here);
        if (!isMoved || !(engine.server || existsSync(source))) continue;
        problems.push(
          `app: ${name} writes to ${source}, but from this folder it would get ${here}; deploy from ${part.__folder}, ` +
            "or write the absolute path into the compose file. If you have copied the data, rename the original",
        );
      }
    }
  }
  return problems;
};

/**
 * Warns if a failed update could not restore a node. Without spare nodes, the old version stops before the new one is
 * tried.
 *
 * @param nodes the containers of all nodes of the project
 */
export function listLostMountWarnings(
  project: string,
  nodes: Docker.ContainerInfo[],
  { running, spares }: BackendFindings,
): string[] {
  if (spares.nodes.length > 0) return [];
  return nodes.flatMap((container) => {
    const name = nodeOf(container, project) ?? "";
    const lost = running.has(name) && findLostMount(container);
    if (!lost) return [];
    return (
      `app: ${name} mounts ${lost}, which no longer exists, so it cannot be restored if this update fails; ` +
      "deploy a moved folder without other changes"
    );
  });
}
