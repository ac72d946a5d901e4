/** Reads the compose file for `init`, and makes sure that it describes what runs. */
import { existsSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { checkOriginals } from "../../hosting/checks/originals";
import { refuseUnreadProject } from "../../hosting/checks/otherProjects";
import { completeVolumes } from "../../hosting/compose/anonymousVolumes";
import { imageOf, type ComposeModel } from "../../hosting/compose/model";
import { listReadFiles, readCompose, type ComposeFile } from "../../hosting/compose/read";
import { chooseWebService } from "../../hosting/compose/webService";
import { ignoreNoEngine } from "../../lib/engine/errors";
import { wrapForTerminal } from "./files";

/**
 * @param appFolder the folder in which the user runs Docker Compose
 * @param service the value of `--service`
 */
export async function readProject(file: ComposeFile, appFolder: string, service?: string) {
  const files = listReadFiles(file);
  const selected = listReadFiles({ folder: resolve(appFolder) });
  if (files.join() !== selected.join()) {
    throw new Error(
      `COMPOSE_FILE in ${join(appFolder, ".env")}: expected a first file without a folder and without ./, ` +
        "because the others would not be read. Files in another folder need a compose file with `include` here.",
    );
  }
  const read = [...files, join(file.folder, ".env")].filter((path) => existsSync(path));
  console.log(wrapForTerminal(`Reading ${read.map((path) => relative("", path)).join(", ")}`));

  const model = await readModel(file, files);
  const choice = service ? { service } : chooseWebService(model, true);
  const webServices = "service" in choice ? [choice.service] : choice.candidates;
  const warnings = await checkOriginals({ file, model, webServices }).catch(ignoreNoEngine);
  for (const warning of warnings ?? []) console.log(wrapForTerminal(`warning: ${warning}`));
  for (const [name, definition] of Object.entries(model.services)) {
    const image = imageOf(model, name, definition);
    definition.allVolumes = await completeVolumes(definition, image).catch(ignoreNoEngine);
  }
  return model;
}

async function readModel(file: ComposeFile, files: string[]): Promise<ComposeModel> {
  try {
    return readCompose(file).model;
  } catch (error) {
    // The file can be incomplete without the options that the user passes, such as `--env-file`.
    await refuseUnreadProject(file.folder, files)
      .catch(ignoreNoEngine)
      .catch(({ message }: Error) => {
        (error as Error).message += `\n${message}`;
      });
    throw error;
  }
}
