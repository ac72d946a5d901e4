import { findWorkspaceFile, readWorkspaceFile } from "../../lib/pulumi/internals/files";
import { replaceUserFile } from "../stack/replaceUserFile";

/**
 * Lets plain `pulumi` see a stack that was selected through the launcher. Since Pulumi 3.256, a selection applies only
 * to one spelling of the backend's URL, and the launcher's differs from the one in Pulumi.yaml. This stores the
 * selection in the older form, which applies to every spelling.
 *
 * @param folder the project folder as the user typed it
 */
export function shareSelection(folder: string, backend: string, plainBackend: string): void {
  const file = findWorkspaceFile(folder);
  if (file === undefined || backend === plainBackend) return;
  const { stacks = {}, ...others } = readWorkspaceFile(file);
  const stack = stacks[backend];
  if (stack === undefined) return;
  delete stacks[backend];
  delete stacks[plainBackend];
  replaceUserFile(file, JSON.stringify({ ...others, stack, stacks }));
}
