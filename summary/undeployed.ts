/** A restart gives the nodes their definition from the current files, so these have to be the deployed ones. */
import { readTemplate } from "../lib/haproxy/template";
import { refuse } from "../lib/settings/refuseIfAny";
import type { LabConfig } from "../lib/settings/labConfig";
import { listDifferentKeys } from "../lib/state/digests";
import type { StackState } from "../lib/state/stackState";
import { formatShortList } from "../lib/text/formatList";
import { readProgramSources } from "./program";
import {
  listChangedSources,
  mergeSources,
  readSettingSources,
  type SettingSources,
} from "./sources";
import { findRecordedSources } from "./state";

/**
 * The files from which images are built do not count, because a restart builds nothing.
 *
 * @param sources settings outside of the stack's configuration
 * @throws pulumi.RunError in a restart, if anything else has changed since the last successful update
 */
export function refuseRestartIfUndeployed(
  config: LabConfig,
  recorded: StackState,
  sources?: SettingSources,
): void {
  if (!config.restarted) return;
  const deploy = `npx pulumi up --stack ${config.stack}`;
  const last = findRecordedSources(recorded);
  if (!last?.program) {
    refuse(
      `an older version of this program deployed the site; update it first with:\n  ${deploy}`,
    );
  }
  const settings = mergeSources(readSettingSources(config), sources);
  const program = readProgramSources(config);
  const templates = listDifferentKeys(last.program.templates, program.templates);
  // The files of an installed package have no digests.
  if (templates.length === 0 && recorded.template !== readTemplate()) {
    templates.push("the upgrade of scaling-lab");
  }
  const changes = [
    // A restart has its own version, whatever that setting says.
    ...listChangedSources(last.settings, settings).filter((name) => name !== "rollback"),
    ...templates,
    ...listDifferentKeys(last.program.code, program.code),
  ];
  if (changes.length === 0) return;
  refuse(
    `these changes are not deployed: ${formatShortList(changes)}`,
    `Undo them, or deploy them first with: ${deploy}`,
  );
}
