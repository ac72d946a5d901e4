/** Runs `docker compose` for a project whose model the program has. */
import { runDocker, type DockerCommand } from "../../lib/engine/dockerCli";
import { printModel, type ComposeModel } from "./model";
import { composeEnv } from "./read";

export interface ComposeRun extends Pick<DockerCommand, "hidden" | "onLine" | "signal"> {
  /** Name of the project. */
  project: string;
  /** Folder of the compose file. */
  folder: string;
  /** Compose reads it from its standard input, so secrets are in no file and in no list of processes. */
  model?: ComposeModel;
}

/** Such as ` Container shop-db-1  Started` and ` db Pulling`. */
const PROGRESS =
  /^ +((Container|Image|Network|Volume) +\S+ +[A-Z][a-z]+ *|\S+ +(Already exists|Download|Extracting|Pull|Verifying|Waiting).*)\n?/gm;

/** An error shows the reason, and not what Compose has done before. */
export const withoutProgress = (output: string) => output.replace(PROGRESS, "").trim() || output;

/** @throws Error with the end of Compose's output, without its progress */
export async function runCompose(
  { project, folder, model, ...options }: ComposeRun,
  ...command: string[]
): Promise<void> {
  const input = model ? ["--file", "-", "--project-directory", folder] : [];
  const words = ["compose", "--ansi", "never", "--progress", "plain", "--project-name", project];
  await runDocker([...words, ...input, ...command], {
    // Without a model, Compose would read a compose file in its working directory.
    cwd: model ? folder : "/",
    // The model of a run does not contain all services of the project.
    env: {
      ...composeEnv(folder),
      COMPOSE_IGNORE_ORPHANS: "true",
      // Compose refuses both together, and would take the user's value from `.env`.
      COMPOSE_REMOVE_ORPHANS: "false",
      // An attestation contains the time of the build, and the containerd image store makes it part of the image's id.
      BUILDX_NO_DEFAULT_ATTESTATIONS: "1",
    },
    input: model && printModel(model),
    ...options,
  }).catch((error: Error) => {
    options.signal?.throwIfAborted();
    throw new Error(withoutProgress(error.message), { cause: error });
  });
}
