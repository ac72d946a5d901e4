/** What an update does about changed secrets and configs; see ../compose/copiedFiles.ts. */
import { readUnattended } from "../../lib/pulumi/unattended";
import { readHeldVariables, type StaleContainer } from "../checks/staleCopies";
import { listChangedCopies, type FileContents } from "../compose/copiedFiles";
import type { ProjectChange } from "./project";
import type { Roles } from "./roles";

export interface CopyPlan {
  /** With the variables of both versions, so that the workers can return to the values of their nodes. */
  change: ProjectChange;
  /** The workers and jobs that have old content. */
  renewed: string[];
}

/**
 * @param wanted the current files. The nodes get their variables even in a rollback, so the restored workers do too.
 * @param containers undefined in a review, where the services have what the last release gave them
 */
export function planCopies(
  { previous, next }: ProjectChange,
  wanted: FileContents,
  containers?: StaleContainer[],
): CopyPlan {
  const hasChanged = (name: string) => listChangedCopies(previous, wanted, name).length > 0;
  const stale =
    containers?.map(({ service }) => service) ?? Object.keys(next.roles).filter(hasChanged);
  const renewed = selectRenewed(stale, next.roles);
  if (!wanted.variables && !previous?.variables) return { change: { previous, next }, renewed };

  // An older state has no values, but the workers still have them.
  const workers = (containers ?? []).filter(({ service }) => previous?.roles[service]?.leader);
  const released = { ...readHeldVariables(workers), ...previous?.variables };
  // An unattended update deploys no new value, and so must not record one.
  const variables = { ...wanted.variables, ...(readUnattended() && released) };
  const change = {
    previous: previous && { ...previous, variables: released },
    next: { ...next, variables },
  };
  return { change, renewed };
}

/**
 * The services that an update replaces to give them new content: the workers and the jobs. Any other service, such as a
 * database, keeps running.
 *
 * @param stale the services that have old content
 */
const selectRenewed = (stale: string[], roles: Roles): string[] =>
  Object.keys(roles)
    .filter((name) => stale.includes(name))
    .filter((name) => roles[name].leader !== undefined || !roles[name].shouldRun);
