import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listLocks } from "../lib/pulumi/internals/files";
import { readProjectFile, readStackFile, type ProjectFile } from "../lib/settings/pulumiFiles";
import { command } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { keepState } from "./launcher/keepState";
import { hasLogin, hasUserSetup } from "./launcher/userSetup";
import { replaceUserFile } from "./stack/replaceUserFile";
import { FIRST_STACK, usesKeyService, hasPassphrase, project } from "./setup/paths";
import { settingsOf, STATE } from "./setup/paths";
import { listStacks } from "./stack/chooser";
import { createStack } from "./stack/createStack";
import { Stack } from "./stack/stack";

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
  const stacks = listed
    // Pulumi Cloud encrypts secrets itself.
    .filter(({ name, url }) => url === undefined && !usesKeyService(name))
    .map(({ name }) => new Stack(name));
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
  renameSync(newFile, join(folder, "passphrase"));
  rmSync(backups, { recursive: true });
  keepState();
  const file = join(project, STATE, "passphrase");
  console.log(`The passphrase is in ${file}. Store its content in a safe place.`);
}

/** Whether the project can have stacks outside its folder. */
const hasOtherBackend = ({ backend }: ProjectFile) =>
  hasLogin() || Boolean(process.env.PULUMI_BACKEND_URL || backend?.url);

/** Encrypts a stack with the passphrase, unless an interrupted run has done this. */
async function encrypt(stack: Stack, passphrase: string, backups: string): Promise<void> {
  const file = settingsOf(stack.name);
  const backup = settingsOf(stack.name, backups);
  // Pulumi writes a new salt to the stack file and to the state.
  const salt = readStackFile(stack.name, project).encryptionsalt;
  if (existsSync(backup) && salt !== readStackFile(stack.name, backups).encryptionsalt) {
    // Pulumi changes the file first and the state second. If it stopped in between, the backup still matches the state.
    if ((await stack.run(["stack", "export"])).includes(salt!)) return;
    replaceUserFile(file, readFileSync(backup));
  } else {
    writeFileSync(`${backup}.new`, existsSync(file) ? readFileSync(file) : "");
    renameSync(`${backup}.new`, backup);
  }
  // Pulumi reads the new passphrase from stdin, and the old one from the environment.
  const change = ["stack", "change-secrets-provider", "passphrase", "--non-interactive"];
  await stack.run(change, { input: `${passphrase}\n` });
}

export default command({
  about: "Encrypts the secrets of all stacks with a random passphrase.",
  details:
    "Creates the passphrase in .pulumi-state/passphrase, where `npx pulumi` reads it. Git ignores the file, so keep a " +
    "copy: without it, nobody can read the secrets.",
  supports: EVERY_KIND,
  touches: ["settings", "state", "files"],
  options: {},
  run: createPassphrase,
});
