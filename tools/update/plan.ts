/** Decides which services get a newer image, and which ones Docker Compose may touch for that. */
import type Docker from "dockerode";
import { serviceOf } from "../../hosting/compose/containers";
import { listNeeded } from "../../hosting/compose/model";
import { listOutdated, listReadyMade } from "../../hosting/compose/outdated";
import { listJobs, listStopped, type RecordedServices } from "../../hosting/compose/stopped";
import type { Unattended } from "../../lib/plan/unattended";
import type { NodeImage } from "../site/imageMarks";

type Listed = Pick<Docker.ContainerInfo, "Labels" | "State" | "Status">;

/** The services that do not run because of their owner. The engine does not tell a stop from a crash, so both count. */
export function listStoppedByOwner(site: RecordedServices, containers: Listed[]): string[] {
  const jobs = listJobs(site);
  const stopped = listStopped(site, containers);
  return Object.keys(site.services).filter((name) => {
    const own = containers.filter((container) => serviceOf(container, site.project) === name);
    if (own.some(({ State }) => State === "paused")) return true;
    if (jobs.includes(name) || !stopped.includes(name)) return false;
    // A container that keeps crashing, or that an update could not start, waits for a repaired image.
    return (
      own.length === 0 ||
      own.some(({ State }) => !["restarting", "created", "running"].includes(State))
    );
  });
}

/** Which services follow their registry. */
export interface Watched {
  /** The names of the images to pull, by service. */
  images: Record<string, string>;
  /** A sentence for each service that is left out because of a stopped one. */
  notes: string[];
}

/** @param stopped see {@link listStoppedByOwner} */
export function chooseWatched(site: RecordedServices, stopped: string[]): Watched {
  const all = Object.entries(listReadyMade({ name: site.project, services: site.services })).filter(
    // A digest names one image for ever.
    ([name, image]) => site.services[name].pull_policy !== "never" && !/(^|@)sha256:/.test(image),
  );
  const active = all.filter(([name]) => !stopped.includes(name));
  const notes = stopped.map((name) => `${name} is stopped, and stays as it is.`);
  // Without what it needs, a good image would fail. All services with that image wait, so that they run the same version.
  const waiting = new Set<string>();
  for (const [name, image] of active) {
    const missing = listNeeded(site, name).filter((needed) => stopped.includes(needed));
    if (missing.length === 0 || waiting.has(image)) continue;
    waiting.add(image);
    notes.push(`${image} is not updated, because ${name} needs ${missing.join(", ")}.`);
  }
  return { images: Object.fromEntries(active.filter(([, image]) => !waiting.has(image))), notes };
}

export interface Situation {
  /** The services that get a newer image. */
  newer: string[];
  /** The services whose nodes keep their image, while the state has another one from a failed update. */
  restored: string[];
  /** The services that must not be started or recreated. */
  untouchable: string[];
}

/** What the engine has after the pulls. */
export interface Facts {
  containers: Pick<Docker.ContainerInfo, "ImageID" | "Labels" | "State">[];
  /** See `readDigests`. */
  digests: Record<string, string[]>;
  nodes: NodeImage[];
  /** Ids of the refused images. */
  refused: string[];
  stopped: string[];
  /** The services whose image this run has pulled. */
  watched: string[];
}

export function findSituation(site: RecordedServices, facts: Facts): Situation {
  const { digests, nodes, refused, stopped, watched } = facts;
  const { project, services } = site;
  const ofNodes = nodes.map(({ service }) => service);
  // `docker compose up` can have left containers of the services that nodes run.
  const containers = facts.containers.filter(
    (container) => !ofNodes.includes(serviceOf(container, project)!),
  );
  const outdated = listOutdated({ name: project, services }, { containers, nodes: {} }, digests);
  const jobs = listJobs(site);
  const newer = watched.filter((name) => {
    const own = containers.filter((container) => serviceOf(container, project) === name);
    // As in a rollback, an earlier migration does not run on data that a later one has changed.
    if (jobs.includes(name) && own.some(({ ImageID }) => refused.includes(ImageID))) return false;
    // A failed update leaves containers that it has never started.
    return outdated.includes(name) || own.some(({ State }) => State === "created");
  });
  const restored: string[] = [];
  for (const { deployed, image, released, service } of nodes) {
    const [id] = digests[image];
    if (!id || !watched.includes(service)) continue;
    if (id !== released) newer.push(service);
    else if (id !== deployed) restored.push(service);
  }
  // Compose would recreate an outdated service, although this run has no newer image for it.
  const untouchable = [...stopped, ...outdated.filter((name) => !watched.includes(name))];
  return { newer, restored, untouchable };
}

/**
 * As with `docker compose up`, what a changed service needs comes first, such as a migration, and what needs it can restart.
 * No other job runs again.
 */
export function selectServices(site: RecordedServices, situation: Situation): Unattended {
  const { newer, restored, untouchable } = situation;
  const jobs = listJobs(site);
  const needed = newer.flatMap((name) => listNeeded(site, name));
  const dependents = Object.keys(site.services).filter(
    (name) => !jobs.includes(name) && listNeeded(site, name).some((it) => newer.includes(it)),
  );
  const outdated = [...newer, ...restored];
  const related = [...needed, ...dependents].filter((name) => !untouchable.includes(name));
  return { outdated, selected: [...new Set([...outdated, ...related])] };
}
