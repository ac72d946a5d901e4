import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hasStacks, listLocks } from "../lib/pulumi/internals/files";
import { removeOldStates } from "../lib/pulumi/internals/removeOldStates";
import { matchesPassphrase } from "../lib/pulumi/internals/salt";
import { readProjectFile, readStackFile, type ProjectFile } from "../lib/settings/pulumiFiles";
import { parseSalt } from "../lib/state/stackExport";
import { command } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { openBackend } from "./launcher/backend";
import { keepState } from "./launcher/keepState";
import { hasLogin, hasUserSetup } from "./launcher/userSetup";
import { replaceUserFile } from "./stack/replaceUserFile";
import { FIRST_STACK, usesKeyService, hasPassphrase, project } from "./setup/paths";
import { settingsOf, STATE } from "./setup/paths";
import { listStacks } from "./stack/chooser";
import { createStack } from "./stack/createStack";
import { runPulumi } from "./stack/runPulumi";

/** A stack in one backend. */
interface StoredStack {
  name: string;
  /** The variables that select the backend, unless it is the project's. */
  variables?: NodeJS.ProcessEnv;
}

const REMOTE_HISTORY_NOTE =
  "The backend keeps earlier states as they are. If it has had a deployed site, change the passwords among that site's variables.";

async function createPassphrase(): Promise<void> {
  if (hasPassphrase()) {
    console.log("There is a passphrase already.");
    return;
  }
  const projectFile = readProjectFile(project);
  if (hasUserSetup(projectFile)) {
    // A local state would hide the stacks that the project has elsewhere.
    if (hasOtherBackend(projectFile)) {
      throw new Error(
        "Your own Pulumi CLI or login manages this project. To change how a stack encrypts its secrets, run: " +
          "pulumi stack change-secrets-provider passphrase",
      );
    }
    keepState();
  }
  // In a new clone, the file of this stack matches only the empty passphrase.
  if ((await listStacks()).length === 0) await createStack(FIRST_STACK);
  const listed = await listStacks();
  const stacks = [
    // Pulumi Cloud encrypts secrets itself.
    ...listed.filter(({ url }) => url === undefined),
    ...(await listUnmovedStacks(projectFile)),
  ].filter(({ name }) => !usesKeyService(name));
  if (stacks.length < listed.length && stacks.length === 0) {
    console.log("The secrets of all stacks have other keys, so no passphrase is necessary.");
    return;
  }
  const folder = keepState();
  const [locked] = listLocks(folder).map((lock) => lock.split("/").at(-2));
  if (locked) {
    throw new Error(
      `An update has locked stack ${locked}, so no passphrase was changed. Wait for it to finish. If no update runs any more, ` +
        `run: npx scaling-lab repair --stack ${locked}`,
    );
  }
  // Holds the passphrase until all stacks use it.
  const newFile = join(folder, "passphrase.new");
  // Holds the original stack files until then.
  const backups = join(folder, "passphrase.stacks");
  // If the file exists, an interrupted run may have encrypted some stacks with it, so it must be reused.
  if (!statSync(newFile, { throwIfNoEntry: false })?.size) {
    rmSync(backups, { recursive: true, force: true });
    writeFileSync(newFile, randomBytes(24).toString("base64url"), { mode: 0o600 });
  }
  mkdirSync(backups, { recursive: true });
  for (const stack of stacks) await encrypt(stack, readFileSync(newFile, "utf8"), backups);
  // Once the file has its name, the command does nothing, so a run that is interrupted here must not have renamed it.
  for (const { name } of stacks) removeOldStates(folder, projectFile.name, name);
  renameSync(newFile, join(folder, "passphrase"));
  rmSync(backups, { recursive: true });
  keepState();
  const file = join(project, STATE, "passphrase");
  console.log(`The passphrase is in ${file}. Store its content in a safe place.`);
  if (!openBackend(projectFile).isLocal) console.log(REMOTE_HISTORY_NOTE);
}

/** The stacks that are still in the local state after a change of the backend. They could not be moved with another passphrase. */
async function listUnmovedStacks(projectFile: ProjectFile): Promise<StoredStack[]> {
  const { isLocal, url } = openBackend(projectFile);
  // A salt in the stack file would make the secrets of a stack in Pulumi Cloud unreadable.
  if (isLocal || url.startsWith("http") || !hasStacks(join(project, STATE))) return [];
  const variables = { PULUMI_BACKEND_URL: `file://./${STATE}?metadata=skip` };
  return (await listStacks(variables)).map(({ name }) => ({ name, variables }));
}

/** Whether the project can have stacks outside its folder. */
const hasOtherBackend = ({ backend }: ProjectFile) =>
  hasLogin() || Boolean(process.env.PULUMI_BACKEND_URL || backend?.url);

/** Encrypts a stack with the passphrase, unless an interrupted run has done this. */
async function encrypt(
  { name, variables }: StoredStack,
  passphrase: string,
  backups: string,
): Promise<void> {
  const run = (args: string[], input?: string) =>
    runPulumi([...args, "--stack", name], { variables, input });
  const file = settingsOf(name);
  const backup = settingsOf(name, backups);
  const wasBegun = existsSync(backup);
  const salt = wasBegun ? parseSalt(await run(["stack", "export"])) : undefined;
  if (salt !== undefined && matchesPassphrase(salt, passphrase)) return;
  const readSalt = (folder: string) => readStackFile(name, folder).encryptionsalt;
  if (wasBegun && readSalt(project) !== readSalt(backups)) {
    // Pulumi changes the stack file first and the state second, and needs the old passphrase to open both.
    replaceUserFile(file, readFileSync(backup));
  } else {
    writeFileSync(`${backup}.new`, existsSync(file) ? readFileSync(file) : "");
    renameSync(`${backup}.new`, backup);
  }
  // Pulumi reads the new passphrase from stdin, and the old one from the environment.
  const change = ["stack", "change-secrets-provider", "passphrase", "--non-interactive"];
  await run(change, `${passphrase}\n`);
}

export default command({
  about: "Encrypts the secrets of all stacks with a random passphrase.",
  details:
    "Creates the passphrase in .pulumi-state/passphrase, where `npx pulumi` reads it. Git ignores the file, so keep a " +
    "copy: without it, nobody can read the secrets. Deletes the earlier states of these stacks from .pulumi-state, " +
    "because the empty passphrase opens them.",
  supports: EVERY_KIND,
  touches: ["settings", "state", "files"],
  options: {},
  run: createPassphrase,
});
