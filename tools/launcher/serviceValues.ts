import { isMap } from "yaml";
import { formatDocument, readDocument } from "../../lib/settings/pulumiFiles";
import { settingsOf } from "../setup/paths";
import { replaceUserFile } from "../stack/replaceUserFile";
import type { CommandLine } from "./commandLine";

/**
 * Prepares `pulumi config set` for a key that can have a value for each service, such as `appPort.api`. Pulumi would
 * overwrite the values of all services. The web service has the empty name; see lib/settings/serviceSettings.ts.
 *
 * @returns the arguments for Pulumi
 */
export function keepServiceValues(
  { args, isInProject, setting, stack }: CommandLine,
  projectName: string,
): string[] {
  if (!setting || !isInProject) return args;
  return args.toSpliced(
    args.indexOf(setting.key),
    1,
    ...prepareKey(setting.key, stack, projectName),
  );
}

/** @returns the arguments to pass instead of the key */
function prepareKey(key: string, stack: string, projectName: string): string[] {
  const [, name, service] = /^(appPort|nodeMemory|updateOrder|health\w+)(\W.*)?$/.exec(key) ?? [];
  if (!name) return [key];
  const file = settingsOf(stack);
  const document = readDocument(file);
  const path = ["config", `${projectName}:${name}`];
  const value = document.getIn(path, true);
  if (isMap(value)) return service ? [key] : ["--path", `${key}[""]`];
  if (service && value !== undefined) {
    document.setIn(path, document.createNode({ "": value }));
    replaceUserFile(file, formatDocument(document));
  }
  return [key];
}
