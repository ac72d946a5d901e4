/** Finds the changes of an update that `rollback` could not undo, because it restores only images. */
import { basename, resolve } from "node:path";
import type { LabConfig } from "../../lib/settings/labConfig";
import type { App } from "../../lib/plan/app";
import { listChangedFiles } from "../../lib/state/fileSources";
import type { StackState } from "../../lib/state/stackState";
import type { OutsideImage } from "../../lib/state/versions";
import { listChangedSources, mergeSources, readSettingSources } from "../../summary/sources";
import { findRecordedSources } from "../../summary/state";
import { isWithin } from "../checks/mountedFiles";
import { hasTrackedFiles } from "../checks/writtenPaths";
import { listContexts, listSourceFolders } from "../compose/buildContexts";
import { isConfigMount } from "../compose/sharedData";
import { readComposeSources } from "../compose/sources";

/** The manual's way to restart the nodes. */
const RESTART_VARIABLE = "RESTARTED";

/** These files decide which packages the image has, even if they are mounted too. */
const PACKAGE_LIST =
  /^(package\.json|composer\.json|requirements.*\.txt|pyproject\.toml|Pipfile|Gemfile|go\.(mod|sum)|.*[.-]lock(\.json|\.yaml)?)$/;

/**
 * @param nodeServices the services of a compose file that run on nodes
 * @returns undefined if there are none, and where the last update has left no record
 */
export function findChangesOutsideImage(
  config: LabConfig,
  app: App,
  nodeServices: string[],
  recorded: StackState,
): OutsideImage | undefined {
  const last = findRecordedSources(recorded);
  if (!last || config.rollback) return undefined;
  const current = mergeSources(
    readSettingSources(config),
    app.compose && readComposeSources(app.compose),
  );
  const settings = listChangedSources(last.settings, current);

  const mounts = listSourceMounts(app, nodeServices);
  if (mounts.length > 0 && !settings.some((name) => /\.(build|image)\b/.test(name))) {
    const dockerfiles = listContexts(app).map(({ dockerfile }) => resolve(dockerfile));
    const isMountedSource = (path: string) =>
      mounts.some((mount) => isWithin(resolve(path), mount)) &&
      !dockerfiles.includes(resolve(path)) &&
      !PACKAGE_LIST.test(basename(path));
    const names = listChangedFiles(last.files, listSourceFolders(app));
    if (names.length > 0 && names.every(isMountedSource)) return { kind: "mounted source", names };
  }

  const names = settings.filter((name) => isVariable(name, config, app, nodeServices));
  return names.length > 0 ? { kind: "variables", names } : undefined;
}

/** A single mounted file is configuration. */
function listSourceMounts({ compose }: App, nodeServices: string[]): string[] {
  return nodeServices
    .flatMap((name) => compose!.model.services[name].volumes ?? [])
    .filter((volume) => volume.type === "bind" && !isConfigMount(volume))
    .map(({ source }) => source!)
    .filter(hasTrackedFiles);
}

/** @param name as the summary names a cause, such as `appEnv.LANGUAGE` or `web.environment` */
function isVariable(name: string, config: LabConfig, { compose }: App, nodeServices: string[]) {
  const [, owner = "", key = ""] = /^(.*)\.([^.]*)$/.exec(name) ?? [];
  if (owner === "appSecrets") return true;
  // The variables of a routed service are one value, in which a restart cannot be told from another change.
  if (owner === "appEnv") return ![key, config.appEnv[key]].join().includes(RESTART_VARIABLE);
  const runsAppCode = nodeServices.includes(owner) || compose?.model.services[owner]?.build;
  return Boolean(runsAppCode) && ["command", "entrypoint", "environment"].includes(key);
}
