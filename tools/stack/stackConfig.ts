import { formatDocument, readDocument, readProjectFile } from "../../lib/settings/pulumiFiles";
import { replaceFile } from "./replaceFile";
import { project, settingsOf } from "../setup/paths";

const pathOf = (key: string, folder: string) => [
  "config",
  `${readProjectFile(folder).name}:${key}`,
];

/** Reads a config key that is plain text from the stack's file. */
export const readConfig = (stack: string, key: string, folder = project) =>
  readDocument(settingsOf(stack, folder)).getIn(pathOf(key, folder));

/**
 * The text of the stack's file with another value for a config key. Comments and the other keys stay.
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
 * Changes a config key as `pulumi config set` does. That command needs half a second of processor time.
 *
 * @param value as for {@link changeSettings}
 * @returns the value before
 */
export function writeConfig(
  stack: string,
  key: string,
  value: string | undefined,
  folder = project,
): string | undefined {
  const before = readConfig(stack, key, folder) as string | undefined;
  replaceFile(settingsOf(stack, folder), changeSettings(stack, key, value, folder));
  return before;
}
