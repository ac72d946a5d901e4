/** Pulumi does not compare mounted files. On a server, hosting/checks/mountedFiles.ts reports the same changes. */
import { join } from "node:path";
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { commandToRestart, isWithin } from "../../hosting/checks/mountedFiles";
import { listMounts } from "../../hosting/checks/mounts";
import type { ComposeModel } from "../../hosting/compose/model";
import type { ComposeServicesInputs } from "../../hosting/resources/servicesInputs";
import { formatList } from "../../lib/text/formatList";
import type { ChangedFile } from "./git";

/** @param events of the preview, which say what runs on nodes */
export function listMountNotes(
  model: ComposeModel,
  events: EngineEvent[],
  { changed, root, stack }: { changed: ChangedFile[]; root: string; stack: string },
): string[] {
  const { __others: routed = [], __web: web }: Partial<ComposeServicesInputs> =
    events
      .map(({ resourcePreEvent }) => resourcePreEvent?.metadata.new)
      .find((resource) => resource?.type === "lab:index:ComposeServices")?.inputs ?? {};

  const notes = new Set<string>();
  for (const { name, path } of listMounts({ compose: { model } })) {
    const files = changed
      .map((file) => file.path)
      .filter((file) => isWithin(join(root, file), path));
    if (files.length === 0) continue;
    const effect =
      join(root, files[0]) === path
        ? "Unless the update replaces the container, it keeps the old content until you run"
        : "It sees the change as soon as the server has it, without a check. If the program does not reload its files, run";
    const cost = name === web || routed.includes(name) ? "" : " this, which interrupts the service";
    notes.add(
      `${name} mounts ${formatList(files)}. ${effect}${cost}: ${commandToRestart(name, stack)}`,
    );
  }
  return [...notes];
}
