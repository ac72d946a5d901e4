/** Reads and edits the file with the settings of a stack. */
import { isNode } from "yaml";
import type { Key } from "../../lib/settings/labConfig";
import { formatDocument, readDocument, readProjectFile } from "../../lib/settings/pulumiFiles";
import { SETTINGS } from "../../lib/settings/settings";
import { replaceUserFile } from "./replaceUserFile";
import { project, settingsOf } from "../setup/paths";

type ValueOf<K extends Key> = (typeof SETTINGS)[K]["default"];

const pathOf = (key: string, folder: string) => [
  "config",
  `${readProjectFile(folder).name}:${key}`,
];

/** The stored value of any config key, also one of your Pulumi program. For a setting, use {@link readSetting}. */
export function readStackConfig(stack: string, key: string, folder = project): unknown {
  const document = readDocument(settingsOf(stack, folder));
  const stored = document.getIn(pathOf(key, folder));
  return isNode(stored) ? stored.toJS(document) : stored;
}

/**
 * Parses a setting as the program does. One that is not set, or is encrypted, has its default. Nothing is validated,
 * because a user must be able to inspect and remove a site whose settings are invalid.
 */
export function readSetting<K extends Key>(stack: string, key: K, folder = project): ValueOf<K> {
  const setting = SETTINGS[key];
  const stored = readStackConfig(stack, key, folder);
  if (stored === undefined || stored === null) return setting.default;
  if (typeof stored === "object" && "secure" in stored) return setting.default;
  const text = typeof stored === "string" ? stored : JSON.stringify(stored);
  return setting.read(text) as ValueOf<K>;
}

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
