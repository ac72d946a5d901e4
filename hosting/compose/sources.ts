/** A compose file as a cause of updates; see summary/sources.ts. */
import { relative, resolve } from "node:path";
import { digestValue } from "../../lib/state/digests";
import type { SettingSources } from "../../summary/sources";
import type { ComposeApp } from "./app";
import { mapBuildPaths, toRelativeBuild } from "./clones";
import { omit } from "./model";

/**
 * Has an entry for each key of a service, such as `db.environment`, and for each volume, network and so on.
 *
 * @param deployedFolder where the compose file was in the last update. Older states have digests of absolute paths.
 */
export function readComposeSources(
  { folder, model, variables = {} }: Pick<ComposeApp, "folder" | "model" | "variables">,
  deployedFolder = folder,
): SettingSources {
  const sources: Required<SettingSources> = {
    shown: { "the project's name": model.name },
    hidden: {},
    older: {},
  };
  const asDeployed = (path: string) => resolve(deployedFolder, relative(folder, path));
  for (const [name, { build, develop, image, ...others }] of Object.entries(model.services)) {
    if (image) sources.shown[`${name}.image`] = image;
    if (build) {
      sources.hidden[`${name}.build`] = digestValue(toRelativeBuild(build, folder));
      sources.older[`${name}.build`] = digestValue(mapBuildPaths(build, asDeployed));
    }
    // Only `docker compose watch` uses these paths.
    if (develop) sources.older[`${name}.develop`] = digestValue(develop);
    for (const [key, value] of Object.entries(others)) {
      if (value !== null) sources.hidden[`${name}.${key}`] = digestValue(value);
    }
  }
  for (const [section, parts] of Object.entries(omit(model, "name", "services"))) {
    if (section.startsWith("x-")) continue;
    for (const [name, value] of Object.entries(parts ?? {})) {
      sources.hidden[`${section}.${name}`] = digestValue(value);
    }
  }
  for (const section of ["secrets", "configs"] as const) {
    for (const [name, part] of Object.entries(model[section] ?? {})) {
      if (!part.environment || !(part.environment in variables)) continue;
      // Older states have a digest without the variable's value.
      sources.older[`${section}.${name}`] = digestValue(part);
      sources.hidden[`${section}.${name}`] = digestValue([part, variables[part.environment]]);
    }
  }
  return sources;
}
