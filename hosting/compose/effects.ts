/** What an update does to the services that Docker Compose runs, and to the data of all services. Pure functions. */
import { isScratch } from "../../lib/engine/scratchVolumes";
import { formatList } from "../../lib/text/formatList";
import { isUnknown } from "../../lib/provider/resourceType";
import { DEPENDS_ON_IMAGE, noEffects, type Effects } from "../../summary/effects";
import type { Removal } from "../release/order";
import { listAwaitedJobs, listFollowers, type Role, type Roles } from "../release/roles";
import { isServiceChanged, type Replaceable } from "./changes";
import { countReplicas, mapValues, omit, type ComposeModel, type Service } from "./model";
import { listSharedMounts } from "./sharedData";
import { isDataStore } from "./webService";

/** One of the two parts of a project; see split.ts. */
export interface ProjectPart extends Replaceable, Pick<ComposeModel, "volumes"> {
  __folder: string;
  __withAnonymousVolumes?: string[];
}

export interface PartChange {
  /** Undefined if the part is new. */
  last?: ProjectPart;
  next: ProjectPart;
  /** The services that run as nodes, before and after the update. */
  onNodes: { last: string[]; next: string[] };
  /** The services that are no longer in the compose file. */
  removed: Removal[];
  roles: Roles;
}

export function listServiceEffects(change: PartChange): Effects {
  const { last, next, onNodes, removed, roles } = change;
  const effects = noEffects();
  const added: string[] = [];
  const replaced: string[] = [];
  const started: string[] = [];
  for (const name of Object.keys(next.services)) {
    if (onNodes.next.includes(name) || staysWithoutContainers(name, change)) continue;
    if (!last || !hadContainers(name, change)) added.push(name);
    else if (onNodes.last.includes(name) || getsNewContainer(name, last, next)) replaced.push(name);
    else if (next.stopped?.includes(name)) started.push(name);
  }

  const addAction = (verb: string, names: string[]) => {
    const noun = names.length > 1 ? "services" : "service";
    if (names.length > 0) effects.actions.push(`${verb} the ${noun} ${formatList(names)}.`);
  };
  addAction("Adds", added);
  addAction(
    "Removes",
    removed.map(({ name }) => name),
  );
  addAction("Starts", started);
  addAction("Replaces", replaced);
  effects.interruptions.push(...listInterruptions(replaced, roles));
  for (const { name, conflict, isLate, successor } of removed) {
    if (successor) {
      effects.notes.push(`${name} stops before ${successor} starts, so that no task runs twice.`);
    } else if (isLate) {
      effects.interruptions.push(
        `${name} goes after the rollout, because ${conflict}; requests that need ${name} fail for a few seconds`,
      );
    } else if (conflict) {
      effects.interruptions.push(
        `${name} goes before the rollout, because ${conflict}; requests that need ${name} fail until the new version serves, and keep failing if the release is rejected`,
      );
    } else {
      effects.notes.push(`${name} stays until the new version serves.`);
    }
  }
  effects.interruptions.push(...listRouteInterruptions(change));
  effects.notes.push(...listWorkerNotes(replaced, change));
  if (replaced.some((name) => isUnknown(next.images[name]))) effects.notes.push(DEPENDS_ON_IMAGE);
  if (last) effects.risks.push(...listDataRisks(last, change));
  return effects;
}

/** The number of nodes does not come from the compose file. */
const hadContainers = (name: string, { last, onNodes }: PartChange) =>
  onNodes.last.includes(name) || hasReplicas(last?.services[name]);

/** Such a service only builds an image, for example the base of the others. */
const staysWithoutContainers = (name: string, change: PartChange) =>
  !hadContainers(name, change) &&
  !change.onNodes.next.includes(name) &&
  !hasReplicas(change.next.services[name]);

const hasReplicas = (service?: Service) => service !== undefined && countReplicas(service) !== 0;

/** @param workers the ones that a rollback replaces */
export const listRollbackEffects = (workers: string[], roles: Roles): Effects => ({
  ...noEffects(),
  actions: [`Rolls back ${formatList(workers)}.`],
  interruptions: listInterruptions(workers, roles),
});

/** @param hasCallers whether other containers call the nodes, and so may have resolved a copy's address */
export const listSecondCopyEffects = (secondCopies: string[], hasCallers: boolean): Effects => ({
  ...noEffects(),
  actions: [`Stops ${formatList(secondCopies)}, which Docker Compose runs beside the nodes.`],
  interruptions: hasCallers ? ["calls from other containers can fail for a few seconds"] : [],
});

/** @param originals the ones that a release removes */
export const listOriginalEffects = (originals: string[]): Effects => ({
  ...noEffects(),
  actions: [`Removes ${formatList(originals)} after the release, and keeps all volumes.`],
});

function listInterruptions(replaced: string[], roles: Roles): string[] {
  const needed = replaced.filter((name) => roles[name]?.getsRequests ?? true);
  return needed.length > 0 ? [`requests that need ${formatList(needed)} can fail meanwhile`] : [];
}

/** A service that leaves `routes` loses its nodes before the rollout, but haproxy.cfg changes only after it. */
function listRouteInterruptions({ next, onNodes }: PartChange): string[] {
  const [, ...routed] = onNodes.next.length > 0 ? onNodes.last : [];
  return routed
    .filter((name) => name in next.services && !onNodes.next.includes(name))
    .map(
      (name) =>
        `the route of ${name} returns 503 until the update ends, and stays down if a release in the same update is rejected`,
    );
}

/** When the workers get the release. A service that may be a job is never undone. */
function listWorkerNotes(replaced: string[], { onNodes, roles }: PartChange): string[] {
  const select = (isChosen: (role: Role) => boolean) =>
    formatList(replaced.filter((name) => roles[name]?.leader && isChosen(roles[name])));
  const notes: string[] = [];
  if (onNodes.next.length > 0) {
    const early = select(({ kind }) => kind === "worker");
    if (early) {
      notes.push(
        `The update replaces ${early} before the nodes, and undoes that if they reject the release.`,
      );
    }
    return notes;
  }
  const stopped = select(({ stopsForRollout }) => stopsForRollout);
  const late = select(({ stopsForRollout }) => !stopsForRollout);
  if (stopped) {
    notes.push(`Because of depends_on, a new image stops ${stopped} until the nodes have it.`);
  }
  if (late) notes.push(`Because of depends_on, the update replaces ${late} after the nodes.`);
  return notes;
}

function getsNewContainer(name: string, last: ProjectPart, next: ProjectPart): boolean {
  // Compose does not compare these keys.
  const withComparedKeys = (part: ProjectPart) => ({
    ...part,
    services: mapValues(part.services, (service) =>
      omit(service, "depends_on", "profiles", "pull_policy"),
    ),
  });
  const isOutdated = [...(next.outdated ?? []), ...(next.stale ?? [])].includes(name);
  return isOutdated || isServiceChanged(name, withComparedKeys(last), withComparedKeys(next));
}

function listDataRisks(last: ProjectPart, change: PartChange): string[] {
  const { next, onNodes, removed, roles } = change;
  const application = [...onNodes.next, ...listFollowers(roles), ...listAwaitedJobs(roles)];
  const risks: string[] = [];
  // If the project's folder has moved, its bind mounts have moved with it.
  const hasMoved = last.__folder !== next.__folder;
  for (const [name, before] of Object.entries(last.services)) {
    if (staysWithoutContainers(name, change)) continue;
    const after = next.services[name] as Service | undefined;
    // The service has moved to the other part of the project.
    if (!after && !removed.some((removal) => removal.name === name)) continue;
    const mounts = after ? listDataMounts(after, next) : [];
    const kept: string[] = [];
    for (const { source, target, isBind } of listDataMounts(before, last)) {
      if (mounts.some((mount) => mount.source === source && mount.target === target)) {
        kept.push(source);
      } else if (!(isBind && hasMoved)) {
        const place = isBind ? source : `the volume ${source}`;
        risks.push(`${name} no longer has ${place} at ${target}; the data is not deleted`);
      }
    }

    // The application's own code changes with every release.
    if (!after || application.includes(name)) continue;
    const getsNewImage =
      before.image !== after.image ||
      last.images[name] !== next.images[name] ||
      next.outdated?.includes(name);
    if (!getsNewImage) continue;
    if (hasAnonymousVolume(name, next)) kept.push("its anonymous volume");
    for (const place of kept) {
      risks.push(`another image of ${name} opens the data in ${place}, which no rollback undoes`);
    }
  }
  return risks;
}

/** A review has no container that shows a `VOLUME`, but most images of data stores have one. */
function hasAnonymousVolume(name: string, part: ProjectPart): boolean {
  const service = part.services[name];
  const anonymous = (service.volumes ?? []).filter(({ source }) => !source);
  if (part.__withAnonymousVolumes?.includes(name)) return true;
  if (listSharedMounts({ volumes: anonymous }).length > 0) return true;
  return isDataStore(service) && listDataMounts(service, part).length === 0;
}

/** The named volumes and host paths in which a service keeps data. */
function listDataMounts({ volumes = [] }: Service, part: ProjectPart) {
  const named = volumes.filter(({ source, target }) => source && !isScratch(target));
  return listSharedMounts({ volumes: named }).map(({ source, target, type }) => {
    const isBind = type === "bind";
    return { source: isBind ? source : (part.volumes?.[source].name ?? source), target, isBind };
  });
}
