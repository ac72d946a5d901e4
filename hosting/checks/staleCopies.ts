/** Finds the containers that have the old content of a secret or config; see ../compose/copiedFiles.ts. */
import type { IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import type Docker from "dockerode";
import { extract } from "tar-stream";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { hasProcesses } from "../../lib/engine/containerState";
import { ignoreRefusal } from "../../lib/engine/errors";
import { formatList } from "../../lib/text/formatList";
import { listContainers, serviceOf } from "../compose/containers";
import {
  listChangedCopies,
  listCopiedFiles,
  type CopiedFile,
  type FileContents,
} from "../compose/copiedFiles";
import { countReplicas, type ComposeModel } from "../compose/model";

export interface StaleContainer {
  id: string;
  name: string;
  service: string;
  /** Each with the content that the container has instead, if that could be read. */
  files: (CopiedFile & { held?: string })[];
}

/** Compose takes a file's time from its own machine, which need not be the engine's. */
const CLOCK_MARGIN_SECONDS = 2;

type Wanted = FileContents & { model: Pick<ComposeModel, "name"> };

/**
 * Asks the containers, because the state does not know what an interrupted update or `docker compose` has given them.
 *
 * @param released decides for the files that a container no longer has as Compose wrote them
 */
export async function findStaleContainers(
  containers: Docker.ContainerInfo[],
  wanted: Wanted,
  released?: FileContents,
): Promise<StaleContainer[]> {
  const stale: StaleContainer[] = [];
  for (const container of containers) {
    const service = serviceOf(container, wanted.model.name);
    if (!service) continue;
    const changed = listChangedCopies(released, wanted, service).map(({ target }) => target);
    const files: StaleContainer["files"] = [];
    for (const file of listCopiedFiles(wanted, service)) {
      // Compose writes no empty file, so whatever is at its path can come from the image.
      const held = file.content === "" ? undefined : await readCopy(container, file.target);
      const isStale = held === undefined ? changed.includes(file.target) : held !== file.content;
      if (isStale) files.push({ ...file, held });
    }
    if (files.length > 0) stale.push({ id: container.Id, name: nameOf(container), service, files });
  }
  return stale;
}

/**
 * Needs no program in the container, which may even be stopped.
 *
 * @returns undefined if the file is gone, or if the container has written to it, as Redis Sentinel does to its config
 */
async function readCopy({ Created, Id }: Docker.ContainerInfo, path: string) {
  const container = connectDocker().getContainer(Id);
  const response = await container.getArchive({ path }).catch(ignoreRefusal);
  if (!response) return undefined;
  const { headers } = response as IncomingMessage;
  const stat = Buffer.from(String(headers["x-docker-container-path-stat"]), "base64");
  const { mtime } = JSON.parse(String(stat)) as { mtime: string };
  // Compose sends the file in a tar archive, whose times are whole seconds. A later write has a fraction, and a
  // file that `cp -p` has copied from the image is older than the container.
  if (mtime.includes(".") || Date.parse(mtime) < 1000 * (Created - CLOCK_MARGIN_SECONDS)) {
    (response as IncomingMessage).destroy();
    return undefined;
  }
  return readSingleFile(await buffer(response));
}

/** @returns undefined if the archive has a link or a folder instead */
function readSingleFile(archive: Buffer): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const entries = extract();
    entries.once("entry", ({ type }, content) => {
      resolve(type === "file" ? buffer(content).then(String) : undefined);
    });
    entries.on("error", reject).on("finish", () => resolve(undefined));
    entries.end(archive);
  });
}

/** The old values of the variables, as far as these containers show them. */
export const readHeldVariables = (containers: StaleContainer[]): Record<string, string> =>
  Object.fromEntries(
    containers
      .flatMap(({ files }) => files)
      .flatMap(({ held, variable }) => (variable && held !== undefined ? [[variable, held]] : [])),
  );

export interface StaleWarningOptions {
  stack: string;
  isPreview: boolean;
  isRollback: boolean;
}

/** @param found before the update. The update may have replaced such a container, and Compose 5 renews one that it starts. */
export async function listStaleCopyWarnings(
  found: StaleContainer[],
  wanted: Wanted,
  released: FileContents | undefined,
  options: StaleWarningOptions,
): Promise<string[]> {
  if (found.length === 0) return [];
  const project = wanted.model.name;
  const stale: StaleContainer[] = [];
  for (const container of await listContainers(project)) {
    const isSuspect = found.some(({ service }) => service === serviceOf(container, project));
    if (!isSuspect || !hasProcesses(container.State)) continue;
    const isOld = found.some(({ id }) => id === container.Id);
    stale.push(...(await findStaleContainers([container], wanted, isOld ? released : undefined)));
  }
  return stale.map((container) => formatStaleWarning(container, options));
}

/** The same for a review, in which each service has one container, with the content of the last release. */
export function listAssumedCopyWarnings(
  services: string[],
  wanted: Wanted,
  released: FileContents | undefined,
  options: StaleWarningOptions,
): string[] {
  return services.flatMap((service) => {
    const definition = wanted.model.services[service];
    const files = listChangedCopies(released, wanted, service);
    if (files.length === 0 || countReplicas(definition) === 0) return [];
    const name = definition.container_name ?? `${wanted.model.name}-${service}-1`;
    return formatStaleWarning({ name, files }, options);
  });
}

/** `docker restart` keeps the copies, and `docker compose up` would drop the log limit and the isolation of a copy. */
function formatStaleWarning(
  { files, name }: Pick<StaleContainer, "files" | "name">,
  { isPreview, isRollback, stack }: StaleWarningOptions,
): string {
  const fact = `${name}: the old content of ${formatList(files.map((file) => file.name))} is still in the container`;
  const condition = isPreview ? "unless this update replaces the container, " : "";
  if (isRollback) return `${fact}; ${condition}it stays there during the rollback`;
  return (
    `${fact}; ${condition}recreate it, which interrupts this service and keeps only its volumes: ` +
    `docker stop ${name} && docker rm ${name} && npx pulumi up --stack ${stack}`
  );
}
