/** Runs Docker's CLI, for operations that the engine's API does not offer. */
import { delimiter, join } from "node:path";
import { pathOfPage } from "../text/pathOfPage";
import { spawnAsync, type SpawnAsyncOptions } from "./spawnAsync";

/** How many lines of the output an error shows. */
const OUTPUT_LINES = 25;

export const OWN_FOLDER_HINT = `to move scaling-lab into a folder of its own, read "Move to a separate folder" in ${pathOfPage("upgrading")}`;
const INSTALLS_PACKAGE = `The build may fail because package.json lists scaling-lab; ${OWN_FOLDER_HINT}`;

/** Hints by a fragment of the output. */
const HINTS = {
  "buildx component is missing": "To install it: npx scaling-lab setup",
  DeadlineExceeded:
    "The engine did not respond in time, probably because the machine is busy. To continue with the steps that are done, run the same command again",
  "strconv.Atoi: parsing":
    "Docker Compose 2.40.1 cannot copy secrets and configs into a container whose user has a name. If `docker compose version` prints this version, install a newer one",
  // npm prints `syscall spawn git`, and pnpm `spawn git ENOENT`.
  "spawn git": INSTALLS_PACKAGE,
  EALLOWGIT: INSTALLS_PACKAGE,
};

export interface DockerCommand extends Pick<SpawnAsyncOptions, "cwd" | "env" | "input" | "signal"> {
  /** Possibly secret values, by name. The output shows `$NAME` instead. */
  hidden?: Record<string, string>;
  /** Called with each non-empty line of the output, trimmed. */
  onLine?: (line: string) => void;
}

/** @throws with the last lines of the output */
export async function runDocker(
  args: string[],
  { env = process.env, hidden = {}, onLine, ...options }: DockerCommand = {},
): Promise<void> {
  const onOutputLine = (text: string) => {
    const line = hideValues(text, hidden).trim();
    if (line) onLine?.(line);
  };
  const command = { ...options, env: withSharedLogin(env), onOutputLine };
  await spawnAsync(["docker", ...args], command).catch(({ message }: Error) => {
    options.signal?.throwIfAborted();
    const lines = hideValues(message, hidden)
      .split("\n")
      .filter((line) => line.trim());
    const tail = lines.slice(-OUTPUT_LINES).join("\n");
    const hints = Object.entries(HINTS).flatMap(([text, hint]) =>
      tail.includes(text) ? hint : [],
    );
    throw new Error([tail, ...hints].join("\n"));
  });
}

/** Puts `bin/ssh` first in PATH, so that Docker's CLI shares one login for an `ssh://` engine. */
export const withSharedLogin = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({
  ...env,
  PATH: [join(__dirname, "bin"), env.PATH].join(delimiter),
});

/** Shorter values are not masked, because they would match parts of ordinary words. */
const SHORTEST_SECRET = 6;

function hideValues(output: string, hidden: Record<string, string>): string {
  const parts = Object.entries(hidden).flatMap(([name, value]) =>
    value.split("\n").map((part) => ({ name, part })),
  );
  return parts
    .filter(({ part }) => part.length >= SHORTEST_SECRET)
    .reduce((text, { name, part }) => text.replaceAll(part, () => `$${name}`), output);
}
