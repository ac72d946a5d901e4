import { formatDocument, readDocument, readProjectFile } from "../../lib/settings/pulumiFiles";
import { replaceUserFile } from "./replaceUserFile";
import { project, settingsOf } from "../setup/paths";

const pathOf = (key: string, folder: string) => [
  "config",
  `${readProjectFile(folder).name}:${key}`,
];

/** Reads a plain-text config key from the stack file. */
export const readStackConfig = (stack: string, key: string, folder = project) =>
  readDocument(settingsOf(stack, folder)).getIn(pathOf(key, folder));

/**
 * The text of the stack file with a new value for one config key. Comments and other keys are preserved.
 *
 * @param value plain text, not a secret; undefined removes the key
 */
export function changeSettings(
  stack: string,
  key: string,
  value: string | undefined,
  folder = project,
): string {
  const settings = readDocument(settingsOf(stack, folder));
  if (value === undefined) settings.deleteIn(pathOf(key, folder));
  else settings.setIn(pathOf(key, folder), value);
  return formatDocument(settings);
}

/**
 * Changes a config key like `pulumi config set`, which would take half a second of CPU time.
 *
 * @param value as for {@link changeSettings}
 * @returns the previous value
 */
export function writeStackConfig(
  stack: string,
  key: string,
  value: string | undefined,
  folder = project,
): string | undefined {
  const before = readStackConfig(stack, key, folder) as string | undefined;
  replaceUserFile(settingsOf(stack, folder), changeSettings(stack, key, value, folder));
  return before;
}
