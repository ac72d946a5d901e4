/** Runs `docker compose` for a project, with a model instead of the user's compose file. */
import { runDocker, type DockerCommand } from "../../lib/engine/dockerCli";
import { printModel, type ComposeModel } from "./model";
import { composeEnv } from "./read";

export interface ComposeRun extends Pick<DockerCommand, "hidden" | "onLine" | "signal"> {
  /** Name of the project. */
  project: string;
  /** Folder of the compose file. */
  folder: string;
  /** Passed on standard input, so that secrets appear neither in a file nor in the process list. */
  model?: ComposeModel;
  /** Additional environment variables. */
  variables?: NodeJS.ProcessEnv;
  /** Called with the lines that are worth a progress message. `onLine` gets all lines. */
  onProgress?: (line: string) => void;
}

/** Progress lines, such as ` Container shop-db-1  Started` and ` db Pulling`. */
const PROGRESS =
  /^ +((Container|Image|Network|Volume) +\S+ +[A-Z][a-z]+ *|\S+ +(Already exists|Download|Extracting|Pull|Verifying|Waiting).*)\n?/gm;

/** Removes the progress lines from Compose's output, so that an error shows only its cause. */
export const withoutProgress = (output: string) => output.replace(PROGRESS, "").trim() || output;

/** A step of a build, and what Compose waits for or has finished. */
const MILESTONE =
  /^(#\d+ \[.*\d+\/\d+\] |Step \d+\/)|^(Container +\S+ +(Stopping|Started|Waiting|Healthy|Exited)|(Image +)?\S+ +Pull(ing|ed))$/;

/** @throws Error with the end of Compose's output, without its progress */
export async function runCompose(
  { project, folder, model, variables, onLine, onProgress, ...options }: ComposeRun,
  ...command: string[]
): Promise<void> {
  const input = model ? ["--file", "-", "--project-directory", folder] : [];
  const args = ["compose", "--ansi", "never", "--progress", "plain", "--project-name", project];
  await runDocker([...args, ...input, ...command], {
    // Without a model, Compose would read a compose file in its working directory.
    cwd: model ? folder : "/",
    env: {
      ...composeEnv(folder),
      // The model of a run does not contain all services of the project.
      COMPOSE_IGNORE_ORPHANS: "true",
      // Compose refuses to run if both variables are true, and the user's `.env` may set this one.
      COMPOSE_REMOVE_ORPHANS: "false",
      // An attestation contains the build time, and the containerd image store makes it part of the image's id.
      BUILDX_NO_DEFAULT_ATTESTATIONS: "1",
      ...variables,
    },
    input: model && printModel(model),
    onLine(line) {
      onLine?.(line);
      if (MILESTONE.test(line)) onProgress?.(line);
    },
    ...options,
  }).catch((error: Error) => {
    options.signal?.throwIfAborted();
    throw new Error(withoutProgress(error.message), { cause: error });
  });
}
