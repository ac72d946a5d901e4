/** Which stack a command works on. */
import { existsSync } from "node:fs";
import type { StackSummary } from "@pulumi/pulumi/automation";
import { visit, type Document } from "yaml";
import { formatDocument, readDocument } from "../../lib/settings/pulumiFiles";
import { runCommand, UsageError } from "../cli/command";
import { replaceUserFile } from "./replaceUserFile";
import { capturePulumi, readPulumi } from "./runPulumi";
import { FIRST_STACK, hasPassphrase, settingsOf, STATE } from "../setup/paths";

/**
 * Creates a stack from its file. If the file matches the passphrase, it is left unchanged, so git sees no change.
 *
 * @throws if the file needs a passphrase that is missing here
 */
export async function createStack(stack: string): Promise<void> {
  const file = settingsOf(stack);
  const create = () => capturePulumi(["stack", "init", stack, "--non-interactive"]);
  await create().catch(async (error: Error) => {
    if (!error.message.includes("incorrect passphrase")) throw error;
    const document = readDocument(file);
    if (!hasPassphrase() || hasSecrets(document)) {
      const hint = `save a copy of it as ${STATE}/passphrase, then run the same command again`;
      throw new Error(`${file} needs the passphrase of the person who created it; ${hint}`);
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

/**
 * Chooses the stack of a command.
 *
 * @param requested name of the stack; by default the selected stack, or `dev` if none is selected
 * @param canCreate whether the command creates a stack for which only the file exists
 * @throws if the stack does not exist; the message lists the existing stacks
 */
export function chooseFrom(
  stacks: StackSummary[],
  requested: string | undefined,
  canCreate = false,
): string {
  const stack = requested ?? stacks.find(({ current }) => current)?.name ?? FIRST_STACK;
  const hasFile = stack === FIRST_STACK || existsSync(settingsOf(stack));
  if (stacks.some(({ name }) => name === stack) || (canCreate && hasFile)) return stack;
  const existing = stacks.map(({ name }) => name).join(", ") || "none";
  throw new UsageError(`--stack: got ${stack}, expected one of the existing stacks: ${existing}`);
}

export const listStacks = () => readPulumi("stack", "ls") as StackSummary[];

export const chooseStack = (requested: string | undefined) => chooseFrom(listStacks(), requested);

// `npx pulumi` runs this file as a script in a new project.
if (require.main === module) runCommand(() => createStack(FIRST_STACK));
