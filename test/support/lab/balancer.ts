/** Functions that read the state of a lab's balancer. */
import { setTimeout as delay } from "node:timers/promises";
import { readLogs } from "../../../lib/engine/logs";
import type { LabCheckout } from "./checkout";
import { inContainer } from "./observe";

export const balancerName = (lab: LabCheckout) => `${lab.config.namePrefix}ha`;

/** Reads a file of the configurator. In the container, the user haproxy can read it, but root cannot. */
export const readStateFile = (lab: LabCheckout, file: string) =>
  inContainer(lab, "ha", "s6-setuidgid", "haproxy", "cat", `/var/lib/configurator/${file}`);

/** Waits for the configurator's next periodic reconciliation, which runs every 10 s while all servers are UP. */
export const awaitReconciliation = () => delay(11_000);

/** The log lines of the configurator, without time and service name. */
export async function configuratorLog(lab: LabCheckout): Promise<string[]> {
  const log = await readLogs(lab.container("ha"));
  return log.split("\n").flatMap((line) => /^\S+ \S+ +configurator: (.*)$/.exec(line)?.[1] ?? []);
}
