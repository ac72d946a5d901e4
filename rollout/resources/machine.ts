/**
 * A rollout as a state machine. docs/rollouts.md explains the same process for users.
 *
 * The nodes of a service are replaced in groups, and each group is one stage. The first group also tries the new
 * version, either on spare nodes (`start-first`) or in place (`stop-first`). The last stage removes the spare nodes. If
 * Docker Compose still runs the site, `migration` then hands the ports over to the balancer. If the service must not run
 * twice, `stop originals` comes before its first node, and `stop-first migration` after its last one.
 *
 * One rule shapes the table `STAGES`: nothing that can serve is removed before something else is known to serve. So a failure
 * never leads straight to `withdraw` while the spare nodes may be the only ones in the balancer: `restore` comes first.
 *
 * If a spare node fails, the outcome depends on whether the old nodes are still there:
 *
 * - Up to the end of the first `drain`, the phase fails, `restore` puts the old nodes back, and `withdraw` removes the spare
 *   nodes. health/watch.ts detects a container that stops or keeps crashing. The canary check detects an unhealthy spare node.
 *   During the drain, `requireSuccessor` in traffic.ts detects that no spare node is healthy any more.
 * - From `replace` on, the rollout no longer watches the spare nodes, because the way back is gone. HAProxy stops using a
 *   failed one, Docker restarts it if it has crashed, and the update succeeds if the replaced nodes pass `verify`.
 *
 * phases.ts does the work of each phase, run.ts follows the table, and steps.ts and guard.ts start the stages for
 * Pulumi. The balancer does its part in images/ha/src: canary.ts runs the canary check, and removals.ts the drain.
 */
export type Stage = "start-first" | "stop-first" | "next group" | "last stage" | MigrationStage;

type MigrationStage = "migration" | "stop originals" | "stop-first migration";

/** Phases that advance the new version. */
export type ForwardPhase =
  /** Finds out which checks the serving version passes, of those that `examine` runs. */
  | "baseline"
  /** Starts the successors: containers with the new version, as spare nodes or in place. */
  | "surge"
  /** A successor passes its own `healthcheck`, and its redirects lead to no error. */
  | "examine"
  /** The successors pass the health check, and then the canary check. */
  | "canary"
  /** The successors pass a new health check. */
  | "verify"
  /** The leaving nodes get no new requests, and finish their open ones. The other nodes must keep serving meanwhile. */
  | "drain"
  /** Stops the old containers, but keeps them. */
  | "park"
  /** Discards the parked containers. */
  | "commit"
  /** Removes the spare nodes. */
  | "clean up"
  /** The nodes pass a health check while there is no balancer yet. */
  | "probe"
  /** Requests the site through the proxies of the compose file, while the original containers serve. */
  | "visit"
  /** Stops the original containers of `docker compose up`, which frees their ports. */
  | "switch"
  /** The requests of `visit` still work. */
  | "confirm";

/** Phases after a failure or an interruption. Ctrl-C does not cancel them. */
export type RecoveryPhase =
  /** Gives the balancer back the nodes that it had before the stage, and waits until they serve. */
  | "restore"
  /** Takes the new version out of the balancer, and removes its spare nodes and added nodes. */
  | "withdraw"
  /** Removes the successors, and starts the parked ones again. */
  | "unpark"
  /** Like `revert`, unless a node serves through the balancer. */
  | "switch back"
  /** Starts the original containers again, with their ports. If they were stopped first, the nodes leave before that. */
  | "revert";

/** Phases that Pulumi runs between two calls to this provider. If Pulumi exits first, that is an interruption. */
export type PulumiPhase =
  /** Replaces the containers of the group, or creates the nodes. */
  | "replace"
  /** Creates the balancer, and sends it haproxy.cfg. */
  | "publish";

export type Phase = ForwardPhase | RecoveryPhase | PulumiPhase;
export type StageResult = "done" | "failed";
export type PhaseOutcome = "success" | "failure" | "interruption";

/** What follows a phase. By default, an interruption counts as a failure. */
interface Transition {
  success: Phase | StageResult;
  failure: Phase | StageResult;
  interruption?: Phase | StageResult;
}

/**
 * The transitions of each stage. A stage begins with the phase that is listed first. A recovery that succeeds still leads to
 * `failed`, because the stage has not deployed the new version.
 */
const STAGES: Record<Stage, Partial<Record<Phase, Transition>>> = {
  "start-first": {
    baseline: { success: "surge", failure: "restore" },
    surge: { success: "examine", failure: "restore" },
    examine: { success: "canary", failure: "restore" },
    canary: { success: "drain", failure: "restore" },
    drain: { success: "replace", failure: "restore" },
    // The old containers can be gone from here on. The spare nodes serve until a later update completes.
    replace: { success: "done", failure: "failed" },
    // If the old nodes no longer serve, the spare nodes stay.
    restore: { success: "withdraw", failure: "failed" },
    withdraw: { success: "failed", failure: "failed" },
  },
  "stop-first": {
    baseline: { success: "drain", failure: "restore" },
    drain: { success: "park", failure: "restore" },
    park: { success: "surge", failure: "unpark" },
    surge: { success: "canary", failure: "withdraw" },
    canary: { success: "verify", failure: "withdraw" },
    verify: { success: "examine", failure: "withdraw" },
    // The held requests are released by now. They must not wait for a slow test, which may even call the site itself.
    examine: { success: "commit", failure: "withdraw" },
    commit: { success: "replace", failure: "withdraw" },
    replace: { success: "done", failure: "unpark" },
    // The two versions must not run at the same time, so here the new one leaves first.
    withdraw: { success: "unpark", failure: "unpark" },
    unpark: { success: "restore", failure: "restore" },
    restore: { success: "failed", failure: "failed" },
  },
  "next group": {
    // `verify` checks the nodes that Pulumi has replaced since the previous stage.
    verify: { success: "drain", failure: "restore", interruption: "failed" },
    drain: { success: "replace", failure: "restore" },
    replace: { success: "done", failure: "failed" },
    restore: { success: "failed", failure: "failed" },
  },
  "last stage": {
    verify: { success: "drain", failure: "restore", interruption: "failed" },
    // After an interruption, the new nodes serve, and the next update removes the spare nodes.
    drain: { success: "clean up", failure: "restore", interruption: "failed" },
    "clean up": { success: "done", failure: "failed" },
    restore: { success: "failed", failure: "failed" },
  },
  migration: {
    probe: { success: "visit", failure: "failed" },
    visit: { success: "switch", failure: "failed" },
    switch: { success: "publish", failure: "switch back" },
    publish: { success: "confirm", failure: "switch back" },
    confirm: { success: "done", failure: "revert" },
    revert: { success: "failed", failure: "failed" },
    "switch back": { success: "failed", failure: "failed" },
  },
  "stop originals": {
    visit: { success: "switch", failure: "failed" },
    switch: { success: "replace", failure: "revert" },
    replace: { success: "done", failure: "revert" },
    revert: { success: "failed", failure: "failed" },
  },
  "stop-first migration": {
    probe: { success: "publish", failure: "revert" },
    publish: { success: "confirm", failure: "switch back" },
    confirm: { success: "done", failure: "revert" },
    revert: { success: "failed", failure: "failed" },
    "switch back": { success: "failed", failure: "failed" },
  },
};

/** The phases of a stage, beginning with its initial phase. */
export const listPhases = (stage: Stage) => Object.keys(STAGES[stage]) as Phase[];

/** Decides what follows a phase. */
export function nextPhase(stage: Stage, phase: Phase, outcome: PhaseOutcome): Phase | StageResult {
  const transition = STAGES[stage][phase];
  if (!transition) throw new Error(`the stage ${stage} has no phase ${phase}`);
  return transition[outcome] ?? transition.failure;
}

/** Whether the stage tries the new version, before any node has it. */
export const isFirstStage = (stage: Stage) => stage === "start-first" || stage === "stop-first";

/** Whether the stage belongs to a migration in which the nodes and the original containers never run at the same time. */
export const isExclusiveMigration = (stage: Stage) =>
  stage === "stop originals" || stage === "stop-first migration";

export const isMigration = (stage: Stage) => stage === "migration" || isExclusiveMigration(stage);

export const isRecovery = (phase: Phase): phase is RecoveryPhase =>
  ["restore", "withdraw", "unpark", "switch back", "revert"].includes(phase);

export const isForPulumi = (phase: Phase | StageResult): phase is PulumiPhase =>
  phase === "replace" || phase === "publish";
