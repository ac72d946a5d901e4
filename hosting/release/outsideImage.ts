/** Finds the changes of an update that `rollback` could not undo, because it restores only images. */
import { matchesGlob, relative, resolve } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import type { LabConfig } from "../../lib/settings/labConfig";
import type { App } from "../../lib/plan/app";
import { readUnattended } from "../../lib/pulumi/unattended";
import { listChangedFiles } from "../../lib/state/fileSources";
import type { StackState } from "../../lib/state/stackState";
import type { OutsideImage } from "../../lib/state/versions";
import { listChangedSources, mergeSources, readSettingSources } from "../../summary/sources";
import { findRecordedSources } from "../../summary/state";
import { isWithin } from "../checks/mountedFiles";
import { hasTrackedFiles, isCopied } from "../checks/writtenPaths";
import { listSourceFolders } from "../compose/buildContexts";
import type { Service } from "../compose/model";
import { isConfigMount } from "../compose/sharedData";
import { readComposeSources } from "../compose/sources";

/** The manual's way to restart the nodes. */
export const RESTART_VARIABLE = "RESTARTED";

/** These files decide which packages the image has, even if they are mounted too. */
const PACKAGE_LISTS = [
  "**/{package.json,composer.json,Gemfile,go.mod,go.sum,pom.xml,build.gradle*,mix.exs}",
  "**/{requirements*.txt,requirements/*,pyproject.toml,setup.py,Pipfile}",
  "**/*{.lock,-lock.json,-lock.yaml}",
];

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
  if (!last || config.rollback || readUnattended()) return undefined;
  const current = mergeSources(
    readSettingSources(config),
    app.compose && readComposeSources(app.compose),
  );
  const settings = listChangedSources(last.settings, current);

  const services = nodeServices.map((name) => app.compose!.model.services[name]);
  const hasNewBuild = settings.some((name) => /\.(build|image)\b/.test(name));
  // Reading all files takes time, and a preview records nothing.
  if (!hasNewBuild && !pulumi.runtime.isDryRun() && services.some(mountsSource)) {
    const names = listChangedFiles(last.files, listSourceFolders(app));
    if (names.length > 0 && names.every((name) => isMountedSource(resolve(name), services))) {
      return { kind: "mounted source", names };
    }
  }

  const names = settings.filter((name) => isVariable(name, config, app, nodeServices));
  return names.length > 0 ? { kind: "variables", names } : undefined;
}

const listFolderMounts = ({ volumes = [] }: Service): string[] =>
  volumes.flatMap((volume) =>
    volume.type === "bind" && !isConfigMount(volume) ? volume.source! : [],
  );

/** A single mounted file is configuration, and has no tracked files in it. */
const mountsSource = (service: Service) => listFolderMounts(service).some(hasTrackedFiles);

/** Whether each service that has the file in its build context uses the mounted one, and the build only copies it. */
function isMountedSource(file: string, services: Service[]): boolean {
  const users = services.filter(({ build }) => build && isWithin(file, build.context));
  const usesMounted = (service: Service) => {
    const { context, dockerfile: name = "Dockerfile" } = service.build!;
    const dockerfile = resolve(context, name);
    const path = relative(context, file);
    return (
      listFolderMounts(service).some((mount) => isWithin(file, mount) && file !== mount) &&
      file !== dockerfile &&
      !isCopied(path, { folder: context, dockerfile }) &&
      !PACKAGE_LISTS.some((pattern) => matchesGlob(path, pattern))
    );
  };
  return users.length > 0 && users.every(usesMounted);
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
