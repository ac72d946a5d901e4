/** Decides which volumes the nodes of an application without a compose file get for the `VOLUME`s of their image. */
import { hasResource } from "../../lib/state/lookup";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { BackendFindings, DeclaredLab, EngineFindings } from "../../lib/checks/host";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import {
  evaluateVariables,
  expandVariables,
  parseDockerfile,
  readDockerfile,
} from "../../lib/engine/dockerfile";
import { isScratch } from "../../lib/engine/scratchVolumes";
import { backendsOf, type Backend } from "../../lib/plan/topology";
import { formatSet } from "../../lib/settings/hints";
import { formatList } from "../../lib/text/formatList";
import { explainWriter, planSpares } from "../../rollout/checks/planSpares";
import { listImageVolumes, nameVolume, toMountPath } from "../compose/anonymousVolumes";
import { findNodeVolumes } from "../compose/webNodeVolumes";
import { mapValues, omit } from "../compose/model";
import {
  imageProjectOf,
  listRecorded,
  readVolumes,
  type VolumeNames,
  type VolumeRecords,
} from "../compose/volumeRecord";
import type { HostingHost } from "../state";
import { listShareable } from "./imageVolumes";

interface NodeVolumeFindings extends Pick<EngineFindings, "problems" | "volumeRecords"> {
  backend: Partial<BackendFindings>;
}

export async function inspectNodeVolumes(
  { topology }: DeclaredLab,
  host: HostingHost,
): Promise<NodeVolumeFindings> {
  const [backend] = backendsOf(topology);
  const { app, config, nodes } = backend;
  const project = imageProjectOf(config.namePrefix);
  const { found, inUse, records } = await readNodeVolumes(project, backend, host);
  const nameAll = (node: ContainerPlan, paths: string[]): VolumeNames => {
    const nameOne = (path: string) =>
      found[node.name]?.[path] ?? nameVolume(project, node.containerName, path);
    return Object.fromEntries(paths.map((path) => [path, nameOne(path)]));
  };

  // The records also keep the volumes for which the image no longer has a `VOLUME`.
  const known = [...new Set(Object.values(found).flatMap(Object.keys))];
  const volumes = app.hasAgent
    ? nameAll(nodes[0], await listAgentVolumes(backend))
    : (found.s1 ?? {});
  const others = omit(found, "s1");
  const isSeparate = nodes.length > 1 && Object.keys(others).length > 0;
  const findings: Partial<BackendFindings> = {
    volumes,
    shareable: isSeparate ? known : listShareable(backend, isDeployed(backend, host), volumes),
  };
  if (isSeparate) {
    const entries = nodes.map((node) => [node.name, nameAll(node, known)] as const);
    findings.separateVolumes = Object.fromEntries(entries);
  }
  if (inUse.length > 0 && !config.updateOrder && (isSeparate || nodes.length === 1)) {
    const reason = isSeparate
      ? `because each node has its own data in VOLUME ${formatList(inUse)}`
      : explainWriter("s1", `VOLUME ${formatList(inUse)}`);
    // Without spare nodes, only another group can serve meanwhile.
    if (isSeparate) findings.groupCount = config.rollingSteps || Math.min(nodes.length, 4);
    findings.spares = planSpares(topology, { ...backend, ...findings }, host, reason);
  }

  const unrecorded = Object.entries({ ...others, s1: { ...found.s1, ...volumes } }).filter(
    ([node, names]) => !isDeepStrictEqual(records[node] ?? {}, names),
  );
  const wouldMerge = isSeparate && app.hasAgent && Object.keys(volumes).length > 0;
  return {
    backend: findings,
    volumeRecords: unrecorded.length > 0 ? Object.fromEntries(unrecorded) : undefined,
    problems: [
      ...(wouldMerge ? [explainSeparateOnBase(others, backend)] : []),
      ...(await checkPrefix(backend, host)),
    ],
  };
}

/** The example application's nodes do not count, because they say nothing about the image that replaces it. */
const isDeployed = ({ nodes }: Backend, { recorded }: HostingHost) =>
  recorded.labels.has(nodes[0].containerName) && hasResource(recorded, "ImageVolumes");

export async function listSiteContainers(host: HostingHost) {
  const names = host.containers.filter(({ own }) => own).map(({ name }) => name);
  const all = await connectDocker().listContainers({ all: true });
  return all.filter((container) => names.includes(nameOf(container)));
}

/**
 * Leaves out the paths at which `LoadBalancedSite` mounts a volume of the user's program.
 *
 * @returns `inUse` has the paths at which a node has one of the found volumes now
 */
async function readNodeVolumes(project: string, { app }: Backend, host: HostingHost) {
  const [containers, volumes] = await Promise.all([listSiteContainers(host), readVolumes(project)]);
  const mounted = (app.node?.service.volumes ?? []).map(({ target }) => toMountPath(target));
  const all = mapValues(findNodeVolumes(project, containers, volumes), (names) =>
    omit(names, ...mounted),
  );
  const hasAny = ([, names]: [string, VolumeNames]) => Object.keys(names).length > 0;
  const found: VolumeRecords = Object.fromEntries(Object.entries(all).filter(hasAny));
  const names = listRecorded(found);
  const inUse = containers
    .flatMap(({ Mounts }) => Mounts)
    .filter(({ Name = "" }) => names.includes(Name))
    .map(({ Destination }) => Destination);
  return { found, inUse: [...new Set(inUse)], records: volumes.records };
}

/** The mounts of a node on the lab's base image have to be declared before the image is built. */
async function listAgentVolumes({ app }: Backend): Promise<string[]> {
  const paths = app.image
    ? await listImageVolumes({}, app.image)
    : readDeclaredVolumes(app.folder!);
  return paths.map(toMountPath).filter((path) => !isScratch(path));
}

/** The lab's base image has no `VOLUME`, so the Dockerfile names them all. */
function readDeclaredVolumes(folder: string): string[] {
  const { stages } = parseDockerfile(readDockerfile(join(folder, "Dockerfile")));
  const { instructions } = stages.at(-1)!;
  const expand = (words: string[], index: number) =>
    words.map((word) => expandVariables(word, evaluateVariables(instructions.slice(0, index))));
  return instructions
    .flatMap(({ name, words }, index) => (name === "VOLUME" ? expand(words, index) : []))
    .filter((path) => path !== "");
}

/** Such nodes all get the same mounts, so the update would leave the volumes of the other nodes behind. */
function explainSeparateOnBase(others: VolumeRecords, { config }: Backend): string {
  const places = Object.entries(others).flatMap(([node, names]) =>
    Object.entries(names).map(([path, name]) => `${path} of ${node} in volume ${name}`),
  );
  return (
    `nodeCount: got ${config.nodeCount}, expected 1, because each node has its own data, and the next ones would all get that of s1; ` +
    `to continue with the data of s1, run: ${formatSet("nodeCount", 1)}; the other data is kept: ${formatList(places)}`
  );
}

/** The volumes are found by the site's prefix, so the nodes would start without them under another one. */
async function checkPrefix(backend: Backend, host: HostingHost): Promise<string[]> {
  const { namePrefix: deployed } = host.recorded;
  const { namePrefix } = backend.config;
  if (deployed === undefined || deployed === namePrefix || host.recorded.composeProject) return [];
  const { found } = await readNodeVolumes(imageProjectOf(deployed), backend, host);
  const names = listRecorded(found);
  if (names.length === 0) return [];
  return [
    `namePrefix: got ${JSON.stringify(namePrefix)}, expected ${JSON.stringify(deployed)}, because the data in ${formatList(names)} belongs to that prefix; ` +
      "to take the site down and begin without the data, first run: npx scaling-lab clean",
  ];
}
