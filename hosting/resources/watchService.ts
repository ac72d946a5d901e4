/** Decides whether the container of a service is failing. */
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import type { Context } from "../../lib/provider/resourceType";
import { findCrash, isUnhealthy } from "../compose/crashes";
import type { Replica, Severities, Severity } from "../release/verdict";

export interface Fault {
  replica: Replica;
  severity: Severity;
  /** The end of a sentence about the service. */
  text: string;
}

const WATCH_SECONDS = 15;

/** Does not wait. */
export async function findFault(
  replica: Replica,
  severities: Severities,
): Promise<Fault | undefined> {
  const crash = await findCrash(replica);
  if (crash && severities.crash) {
    return { replica, severity: severities.crash, text: `has exited with code ${crash.exitCode}` };
  }
  return findFailedCheck(replica, severities);
}

function findFailedCheck(replica: Replica, { unhealthy: severity }: Severities): Fault | undefined {
  return severity && isUnhealthy(replica) ? { replica, severity, text: "is unhealthy" } : undefined;
}

/**
 * Like {@link findFault}, but waits to see whether an error is over. A worker starts before the new nodes, and may fail
 * until they have migrated the database.
 */
export async function watchForFault(
  replica: Replica,
  severities: Severities,
  { log, signal }: Context,
): Promise<Fault | undefined> {
  const { Id, RestartCount, service, State } = replica;
  const fault = await findFault(replica, severities);
  if (fault?.severity !== "error" || !State.Running) return fault;

  log("info", `watching ${service}`, true);
  const container = connectDocker().getContainer(Id);
  // Docker can wait a minute before its next attempt. A manual restart also resets the count.
  if (State.Restarting) await container.restart({ t: 0 });
  const restarts = State.Restarting ? 0 : RestartCount;
  const findNextCrash = async () => {
    const now = await container.inspect();
    return now.RestartCount > restarts || !now.State.Running ? findCrash(now) : undefined;
  };
  const options = { everyMs: 250, withinMs: WATCH_SECONDS * 1000, signal };
  const crash = await poll(findNextCrash, Boolean, options);
  if (crash) return { ...fault, text: `keeps crashing with exit code ${crash.exitCode}` };

  const failedCheck = findFailedCheck({ ...(await container.inspect()), service }, severities);
  if (!failedCheck)
    log("info", `${service} failed at first, but has not crashed in the last ${WATCH_SECONDS} s.`);
  return failedCheck;
}
