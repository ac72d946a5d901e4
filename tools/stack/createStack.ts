import { visit, type Document } from "yaml";
import { formatDocument, readDocument } from "../../lib/settings/pulumiFiles";
import { runCommand } from "../cli/command";
import { refuseUnrecordedSite } from "./lostState";
import { replaceUserFile } from "./replaceUserFile";
import { runPulumi } from "./runPulumi";
import { FIRST_STACK, hasPassphrase, settingsOf, STATE } from "../setup/paths";

/**
 * Creates a stack from its file. If the file matches the passphrase, it is left unchanged, so git sees no change.
 *
 * @throws if the file needs a passphrase that is missing here
 */
export async function createStack(stack: string): Promise<void> {
  const file = settingsOf(stack);
  const create = () => runPulumi(["stack", "init", stack, "--non-interactive"]);
  await create().catch(async (error: Error) => {
    if (!error.message.includes("incorrect passphrase")) throw error;
    const document = readDocument(file);
    if (!hasPassphrase() || hasSecrets(document)) {
      const hint = `save a copy of it as ${STATE}/passphrase, then run the same command again`;
      const problem = `${file} needs the passphrase of the person who created it; ${hint}`;
      // The passphrase of a site that already runs is probably beside its lost state.
      const lostState = await refuseUnrecordedSite(stack).catch(({ message }: Error) => message);
      throw new Error(lostState ? `${problem}\n${lostState}` : problem);
    }
    // The file has no secrets, so Pulumi can write a new salt that matches the passphrase.
    document.delete("encryptionsalt");
    replaceUserFile(file, formatDocument(document));
    await create();
  });
  console.log(`Created stack ${stack}`);
}

/** Pulumi stores an encrypted value as `{ secure: CIPHERTEXT }`, at any depth. */
function hasSecrets(stackFile: Document): boolean {
  let isFound = false;
  visit(stackFile, {
    Map(_key, map) {
      if (map.has("secure")) isFound = true;
    },
  });
  return isFound;
}

// `npx pulumi` runs this file as a script in a new project.
if (require.main === module) runCommand(() => createStack(FIRST_STACK));
