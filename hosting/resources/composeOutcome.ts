import { connectDocker } from "../../lib/engine/connect";
import { readLastLines } from "../../lib/engine/logs";
import { diffParts } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { formatList } from "../../lib/text/formatList";
import { takeDeferredOutcome } from "../../resources/outcome";
import type { Effects } from "../../summary/effects";
import { listOriginalEffects } from "../compose/effects";
import { inspectReplicas, type Replica } from "../compose/replicas";
import { listFollowers, type Roles } from "../release/roles";
import {
  chooseSeverities,
  listServiceChanges,
  summarizeHealth,
  type Health,
  type Severity,
} from "../release/verdict";
import { removeOriginals } from "./removeOriginals";
import { findReplicasBefore } from "./serviceSteps";
import { findFault, watchForFault, type Fault } from "./watchService";

/** See hosting/components/services.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeOutcomeInputs {
  __project: string;
  /** The services that Compose runs. */
  __roles: Roles;
  /** Stands in for a service that the last success has not recorded. */
  __healthBefore?: Health;
  /** Changes with each step that has worked on the services. */
  __steps: unknown[];
  /** Set for a rollback and for the autoscaler, which have to succeed on a site that is in trouble. */
  __onlyWarns: boolean;
  /** Whether `rollback` had a version to return to before this update. */
  __hasHistory: boolean;
  /** Names of the original containers that a successful release removes; absent if there are none. */
  __originals?: string[];
  /** Id of the first node's container. A release that changes only a setting changes this, but none of `__steps`. */
  __node?: string;
}

interface Outputs {
  /** Ids of the containers at the last success. A repeated update judges the replaced ones again. */
  __accepted: string[];
  /** Clock time of that success, ms. Earlier crashes have had their verdict. */
  __checkedAt: number;
  /** At that success. Older states do not have this field. */
  __health?: Health;
  /** Only in a preview: what the update would do, for the summary. */
  __effects?: Effects;
}

/** A worker that is younger than this has hardly had the time to crash. */
const JUST_STARTED_MS = 5000;

/** Checks the services once the release is recorded, so that `rollback` can undo it. Reverts nothing itself. */
export const composeOutcome: ResourceType<ComposeOutcomeInputs, Outputs> = {
  diff: (last, news) =>
    diffParts(news.__originals ? ["__steps", "__node"] : ["__steps"], last, news),
  bookkeeping: { inputs: [], action: "check that the services keep running" },

  begin: ({ __originals: originals }, { preview }) =>
    preview && originals ? { __effects: listOriginalEffects(originals) } : {},

  async apply(news, context, last) {
    const { __project: project, __roles: roles } = news;
    const now = await inspectReplicas(project);
    const before = findReplicasBefore(project) ?? now;
    const accepted = last?.__accepted ?? before.map(({ Id }) => Id);
    const health = { ...news.__healthBefore, ...last?.__health };

    const checks = now
      .filter(({ service }) => service in roles)
      .map(async (replica): Promise<Fault | undefined> => {
        const { service } = replica;
        const severities = chooseSeverities(
          replica,
          roles[service],
          before,
          accepted,
          health[service],
        );
        if (!news.__onlyWarns) return watchForFault(replica, severities, context);
        const fault = await findFault(replica, severities);
        return fault && { ...fault, severity: "warning" };
      });
    const faults = (await Promise.all(checks)).flatMap((fault) => fault ?? []);
    for (const report of await reportFaults(faults, "warning")) context.log("warning", report);
    const errors = await reportFaults(faults, "error");
    if (errors.length > 0)
      throw new Error([...errors, ...listHints(news, faults, before)].join("\n"));

    await removeOriginals(news.__originals ?? [], context);
    const workers = listFollowers(roles);
    // In a new project, every service is added. A switch from Docker Compose can replace one, which interrupts it.
    const isNewProject = !last && before.length === 0;
    const changes = isNewProject ? [] : listServiceChanges(before, now, workers);
    const verdict = takeDeferredOutcome(context, changes, listCaveats(faults, now, workers));
    if (verdict) context.log("info", verdict);
    // A service can have recovered while it was watched.
    const __health = summarizeHealth(await inspectReplicas(project));
    return { __accepted: now.map(({ Id }) => Id), __checkedAt: Date.now(), __health };
  },
};

/** One report for each service, with the log of one of its containers. */
function reportFaults(faults: Fault[], severity: Severity): Promise<string[]> {
  const chosen = faults.filter((fault) => fault.severity === severity);
  const byService = new Map(chosen.map((fault) => [fault.replica.service, fault]));
  const reports = [...byService].map(async ([service, { checkOutput = [], replica, text }]) => {
    const log = await readLastLines(connectDocker().getContainer(replica.Id));
    return [
      `the service ${service} ${text}`,
      ...log.map((line) => `  ${line}`),
      ...checkOutput,
      `Its full log: npx scaling-lab logs ${service}`,
    ].join("\n");
  });
  return Promise.all(reports);
}

function listHints(
  { __hasHistory, __roles }: ComposeOutcomeInputs,
  faults: Fault[],
  before: Replica[],
) {
  const hints = [
    "The nodes serve this release, and nothing was reverted.",
    "Fix the cause, then run: npx pulumi up",
  ];
  const hasEarlierImage = ({ Image, service }: Replica) =>
    __hasHistory || before.some((old) => old.service === service && old.Image !== Image);
  const ofWorkers = faults.filter(({ replica }) => __roles[replica.service].leader);
  if (ofWorkers.some(({ replica }) => hasEarlierImage(replica))) {
    hints.push("If the new code is the cause: npx scaling-lab rollback");
  }
  return hints;
}

/** What a successful update does not vouch for. */
function listCaveats(faults: Fault[], replicas: Replica[], workers: string[]): string[] {
  const name = (items: Replica[]) => formatList([...new Set(items.map(({ service }) => service))]);
  const failing = faults.map(({ replica }) => replica);
  if (failing.length > 0) return [`But see the warning about ${name(failing)}.`];
  const starting = replicas.filter(
    ({ RestartCount, service, State }) =>
      workers.includes(service) &&
      State.Running &&
      RestartCount === 0 &&
      Date.now() < Date.parse(State.StartedAt) + JUST_STARTED_MS,
  );
  if (starting.length === 0) return [];
  return [`${name(starting)} only just started. To check later: npx scaling-lab status`];
}
