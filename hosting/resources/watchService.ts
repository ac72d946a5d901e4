/** Decides whether the container of a service is failing. */
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import type { Context } from "../../lib/provider/resourceType";
import { findCrash, isHealthy, isUnhealthy } from "../compose/crashes";
import type { Replica } from "../compose/replicas";
import type { Severities, Severity } from "../release/verdict";

export interface Fault {
  replica: Replica;
  severity: Severity;
  /** The end of a sentence about the service. */
  text: string;
  /** Lines about the last run of a failing `healthcheck`. */
  checkOutput?: string[];
}

const WATCH_SECONDS = 15;
const CHECK_LINES = 5;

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
  if (!severity || !isUnhealthy(replica)) return undefined;
  const { ExitCode = "unknown", Output = "" } = replica.State.Health!.Log.at(-1) ?? {};
  const lines = Output.split(/[\r\n]/).filter((line) => line.trim() !== "");
  const checkOutput = [
    `Its healthcheck exits with code ${ExitCode}${lines.length > 0 ? ":" : ", and prints nothing."}`,
    ...lines.slice(-CHECK_LINES).map((line) => `  ${line.replace(/\p{C}/gu, " ")}`),
  ];
  return { replica, severity, text: "is unhealthy", checkOutput };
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
  if (State.Restarting) await container.restart();
  const restarts = State.Restarting ? 0 : RestartCount;
  const observe = async () => {
    const now = { ...replica, ...(await container.inspect()) };
    const hasExited = now.RestartCount > restarts || !now.State.Running;
    const crash = hasExited ? await findCrash(now) : undefined;
    const isOver = !now.State.Running || (isHealthy(now) && hasOutlived(now, replica));
    return { now, crash, isDecided: crash !== undefined || isOver };
  };
  const options = { everyMs: 250, withinMs: WATCH_SECONDS * 1000, signal };
  const { crash, isDecided, now } = await poll(observe, (seen) => seen.isDecided, options);
  if (crash) return { ...fault, text: `keeps crashing with exit code ${crash.exitCode}` };

  const failedCheck = findFailedCheck(now, severities);
  const result = isDecided ? "has recovered" : `has not crashed in the last ${WATCH_SECONDS} s`;
  if (!failedCheck) log("info", `${service} failed at first, but ${result}.`);
  return failedCheck;
}

/** A crash loop can pass its check between two crashes, so the current run has to be twice as long as the failed ones. */
function hasOutlived(now: Replica, { Created, RestartCount, State }: Replica): boolean {
  if (RestartCount === 0) return true;
  const meanRunMs = (Date.parse(State.FinishedAt) - Date.parse(Created)) / RestartCount;
  return Date.now() - Date.parse(now.State.StartedAt) > 2 * meanRunMs;
}
