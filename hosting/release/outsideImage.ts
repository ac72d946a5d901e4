/** Finds the changes of an update that `rollback` could not undo, because it restores only images. */
import { resolve } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import type { LabConfig } from "../../lib/settings/labConfig";
import type { App } from "../../lib/plan/app";
import { readUnattended } from "../../lib/pulumi/unattended";
import { listChangedFiles } from "../../lib/state/fileSources";
import type { StackState } from "../../lib/state/stackState";
import type { OutsideImage } from "../../lib/state/versions";
import { listChangedSources, mergeSources, readSettingSources } from "../../summary/sources";
import { findRecordedSources } from "../../summary/state";
import { listSourceFolders } from "../compose/buildContexts";
import { readComposeSources } from "../compose/sources";
import { isMountedSource, mountsSource } from "./mountedSource";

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

  const names = settings.filter((name) => isVariable(name, app, nodeServices));
  return names.length > 0 ? { kind: "variables", names } : undefined;
}

/** @param name as the summary names a cause, such as `appEnv.LANGUAGE` or `web.environment` */
function isVariable(name: string, { compose }: App, nodeServices: string[]) {
  const [, owner = "", key = ""] = /^(.*)\.([^.]*)$/.exec(name) ?? [];
  if (owner === "appEnv" || owner === "appSecrets") return true;
  const runsAppCode = nodeServices.includes(owner) || compose?.model.services[owner]?.build;
  return Boolean(runsAppCode) && ["command", "entrypoint", "environment"].includes(key);
}
