/** Finds an application that Docker Compose runs from the same folder, but not as the project that would be deployed. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isAuxiliary, isFrontProxy } from "../compose/webService";
import { formatInvocation } from "../migration/invocation";
import {
  listOriginals,
  readStartedModels,
  type FirstDeployment,
  type Original,
} from "../migration/originals";
import { explainRemedy } from "../migration/remedy";
import { listReadFiles } from "../compose/read";
import { isWithin } from "./mountedFiles";

/** The containers whose compose files are in this folder or below it. An editor's container is no site. */
function selectFromFolder(originals: Original[], folder: string): Original[] {
  const isHere = (file: string) => isWithin(file, folder) && !file.includes("/.devcontainer/");
  const selected = originals.filter(({ invocation }) => invocation.files.some(isHere));
  return readStartedModels(selected, folder);
}

const contextOf = ({ service, started }: Original) => started?.services[service]?.build?.context;

const mayBeApplication = ({ image, service }: Original) =>
  !isAuxiliary(service, { image }) && !isFrontProxy({ image });

/**
 * @param wasDeployed whether a site has run the project before
 * @returns warnings
 * @throws Error with the remedy, if the web service runs under another project name, as with `-p`
 */
export function checkOtherProjects(
  originals: Original[],
  { file, model, settings, webServices }: FirstDeployment,
  wasDeployed: boolean,
): string[] {
  const { folder } = file;
  const isOwn = ({ invocation }: Original) => invocation.project === model.name;
  const contexts = webServices.flatMap((name) => model.services[name]?.build?.context ?? []);
  const isWeb = (original: Original) =>
    webServices.includes(original.service) || contexts.includes(contextOf(original) ?? "");
  const others = selectFromFolder(
    originals.filter((original) => !isOwn(original)),
    folder,
  );
  const other = others.find(isWeb);
  const own = originals.filter(isOwn).find(isWeb);
  if (other && !wasDeployed && (!own || (other.isRunning && !own.isRunning))) {
    const { project } = other.invocation;
    const current = { folder, files: listReadFiles(file), project: model.name };
    const lines = [
      `app: ${other.service} belongs to the project ${project}, but would be deployed as the project ${model.name}, with other volumes.`,
      "It was started with:",
      `  ${formatInvocation(other.invocation, folder)}`,
      ...explainRemedy(other, current, settings?.app),
      `Only if ${project} is another site, start ${model.name} with Docker Compose first, and then switch it.`,
    ];
    throw new Error(lines.join("\n"));
  }
  return others
    .filter((original) => isWeb(original) || mayBeApplication(original))
    .map(
      ({ invocation }) =>
        `this deploys the project ${model.name} with its data, and not ${invocation.project} from the same folder`,
    );
}

/**
 * The check for a folder in which no compose file could be found or read.
 *
 * @param files the files that Compose reads there without options
 * @param app the setting; undefined in `init`
 * @throws Error with the remedy, if Compose runs an application from the folder in another way
 */
export async function refuseUnreadProject(folder: string, files: string[], app?: string) {
  const { originals } = await listOriginals(folder);
  const hasDockerfile = existsSync(join(folder, "Dockerfile"));
  const isApplication = (original: Original) => {
    if (contextOf(original) === folder) return true;
    // A user who has chosen the Dockerfile may run the other services with Compose.
    if (app !== undefined) return false;
    return mayBeApplication(original) && (!hasDockerfile || original.invocation.folder === folder);
  };
  const original = selectFromFolder(originals, folder).find(isApplication);
  const remedy = original ? explainRemedy(original, { folder, files }, app) : [];
  if (!original || remedy.length === 0) return;
  const lines = [
    `app: ${original.service} of the project ${original.invocation.project} uses files that would not be read. It was started with:`,
    `  ${formatInvocation(original.invocation, folder)}`,
    ...remedy,
  ];
  throw new Error(lines.join("\n"));
}
