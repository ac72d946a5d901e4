/** Decides which services get a newer image, and which ones Docker Compose may touch for that. */
import type Docker from "dockerode";
import { listReplicas, serviceOf } from "../../hosting/compose/containers";
import { listServiceDependencies } from "../../hosting/compose/model";
import { listOutdated, listPrebuiltImages } from "../../hosting/compose/outdated";
import { listJobs, listStopped, type RecordedServices } from "../../hosting/compose/stopped";
import type { Unattended } from "../../lib/pulumi/unattended";
import type { NodeImage } from "../site/imageMarks";

type Listed = Pick<Docker.ContainerInfo, "Labels" | "State" | "Status">;

/** The services that the owner has stopped. The engine cannot tell a stop from a crash, so both count. */
export function listStoppedByOwner(site: RecordedServices, containers: Listed[]): string[] {
  const jobs = listJobs(site);
  const stopped = listStopped(site, containers);
  return Object.keys(site.services).filter((name) => {
    const serviceContainers = listReplicas(containers, site.project, name);
    if (serviceContainers.some(({ State }) => State === "paused")) return true;
    if (jobs.includes(name) || !stopped.includes(name)) return false;
    // A container that keeps crashing, or that an update could not start, may be fixed by a newer image.
    return (
      serviceContainers.length === 0 ||
      serviceContainers.some(({ State }) => !["restarting", "created", "running"].includes(State))
    );
  });
}

/** The services whose registry is checked for newer images. */
export interface Watched {
  /** The names of the images to pull, by service. */
  images: Record<string, string>;
  /** One sentence for each service that is skipped because it or a dependency is stopped. */
  notes: string[];
}

/** @param stopped see {@link listStoppedByOwner} */
export function chooseWatched(site: RecordedServices, stopped: string[]): Watched {
  const updatable = Object.entries(
    listPrebuiltImages({ name: site.project, services: site.services }),
  ).filter(
    // An image that is pinned by digest never changes.
    ([name, image]) => site.services[name].pull_policy !== "never" && !/(^|@)sha256:/.test(image),
  );
  const active = updatable.filter(([name]) => !stopped.includes(name));
  const notes = stopped.map((name) => `${name} is stopped, and stays as it is.`);
  // A good image would fail without its dependencies. All services with that image wait, to stay on the same version.
  const waiting = new Set<string>();
  for (const [name, image] of active) {
    const missing = listServiceDependencies(site, name).filter((needed) =>
      stopped.includes(needed),
    );
    if (missing.length === 0 || waiting.has(image)) continue;
    waiting.add(image);
    notes.push(`${image} is not updated, because ${name} needs ${missing.join(", ")}.`);
  }
  return { images: Object.fromEntries(active.filter(([, image]) => !waiting.has(image))), notes };
}

export interface ImageUpdatePlan {
  /** The services that get a newer image. */
  newer: string[];
  /** The services whose nodes keep their image, while the state records another image from a failed update. */
  restored: string[];
  /** The services that must not be started or recreated. */
  untouchable: string[];
}

/** What the engine has after the pulls. */
export interface ImageUpdateFacts {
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

export function planImageUpdate(site: RecordedServices, facts: ImageUpdateFacts): ImageUpdatePlan {
  const { digests, nodes, refused, stopped, watched } = facts;
  const { project, services } = site;
  const nodeServices = nodes.map(({ service }) => service);
  // `docker compose up` may have left containers of the services that now run as nodes.
  const containers = facts.containers.filter(
    (container) => !nodeServices.includes(serviceOf(container, project)!),
  );
  const outdated = listOutdated({ name: project, services }, { containers, nodes: {} }, digests);
  const jobs = listJobs(site);
  const newer = watched.filter((name) => {
    const serviceContainers = listReplicas(containers, project, name);
    // A job that ran with a refused image does not run again with the restored one. It may be a database migration, whose
    // older version must not run on data that the newer one has changed.
    if (jobs.includes(name) && serviceContainers.some(({ ImageID }) => refused.includes(ImageID)))
      return false;
    // A failed update leaves containers that it has never started.
    return outdated.includes(name) || serviceContainers.some(({ State }) => State === "created");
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
 * As with `docker compose up`, the dependencies of a changed service run first, such as a migration, and its dependents
 * may restart. No other job runs again.
 */
export function selectServices(site: RecordedServices, situation: ImageUpdatePlan): Unattended {
  const { newer, restored, untouchable } = situation;
  const jobs = listJobs(site);
  const needed = newer.flatMap((name) => listServiceDependencies(site, name));
  const dependents = Object.keys(site.services).filter(
    (name) =>
      !jobs.includes(name) &&
      listServiceDependencies(site, name).some((dependency) => newer.includes(dependency)),
  );
  const outdated = [...newer, ...restored];
  const related = [...needed, ...dependents].filter((name) => !untouchable.includes(name));
  return { outdated, selected: [...new Set([...outdated, ...related])] };
}
