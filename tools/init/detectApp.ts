/** Finds the application for which `init` writes a project. */
import { existsSync, readdirSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { refuseUnreadProject } from "../../hosting/checks/otherProjects";
import { findFileName } from "../../hosting/compose/read";
import { readDockerfile } from "../../lib/engine/dockerfile";
import { ignoreNoEngine } from "../../lib/engine/errors";
import { isStray } from "../../lib/engine/strayFiles";
import { PROGRAM, promptUser } from "../cli/command";
import { parseIntOption } from "../cli/parseIntOption";
import { UsageError } from "../cli/usageError";
import { listExposed, wrapForTerminal } from "./files";

/** What the installation of a package leaves in an empty folder. */
const INSTALLED_FILE =
  /^(node_modules|package(-lock)?\.json|pnpm-\w+\.yaml|.*\.tgz|\.npmrc|\.gitignore)$/;

/** Whether the working directory was created for scaling-lab. The application is then in the folder above. */
export const isInOwnFolder = (): boolean =>
  readdirSync(".").every((name) => INSTALLED_FILE.test(name) || isStray(name));

/**
 * @param port the value of `--port`
 * @returns the settings that name the application
 */
export async function detectApp(
  folder: string,
  port: string | undefined,
): Promise<{ app: string; appPort?: number }> {
  const givenPort = port === undefined ? undefined : readPort(port);
  const compose = findFileName(folder);
  // A compose file takes precedence: it builds the Dockerfile, and also defines the database and the other services.
  if (compose) {
    const app = relative("", resolve(folder, compose));
    return givenPort ? { app, appPort: givenPort } : { app };
  }
  await refuseUnreadProject(resolve(folder), []).catch(ignoreNoEngine);
  const isCompose = (file: string) => /compose.*\.ya?ml$/.test(file) && !isStray(file);
  const unread = readdirSync(folder).filter(isCompose);
  const choice = `COMPOSE_FILE=${unread.length === 1 ? unread[0] : "FILE"} into ${join(folder, ".env")}`;
  const dockerfile = join(folder, "Dockerfile");
  if (!existsSync(dockerfile)) {
    const hint =
      unread.length > 0
        ? `It has ${unread.join(", ")}. To choose what is deployed, write ${choice}`
        : "Add one of them";
    throw new UsageError(
      `${resolve(folder)} has no compose.yaml and no Dockerfile. ${hint}, then run: ${PROGRAM} init`,
    );
  }
  console.log(`Reading ${dockerfile}`);
  if (unread.length > 0) {
    const warning = `warning: only the Dockerfile is deployed, and not ${unread.join(", ")}. To deploy a compose file instead, set app to its path.`;
    console.log(wrapForTerminal(warning));
  }
  const [exposed, ...others] = listExposed(readDockerfile(dockerfile));
  const onlyExposed = others.length === 0 ? exposed : undefined;
  return { app: folder, appPort: givenPort ?? onlyExposed ?? (await askPort()) };
}

const readPort = (text: string) => parseIntOption("port", text, 1, 65535);

async function askPort(): Promise<number> {
  const answer = await promptUser("On which port does the application listen in its container? ");
  if (answer !== undefined) return readPort(answer);
  throw new UsageError(
    `the Dockerfile does not say on which port the application listens; name it with: ${PROGRAM} init --port PORT`,
  );
}
