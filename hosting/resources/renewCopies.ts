/** Makes Compose replace the containers that have the old content of a secret or config; see ../compose/copiedFiles.ts. */
import { randomUUID } from "node:crypto";
import type Docker from "dockerode";
import { listReplicas } from "../compose/containers";
import { mapValues, type ComposeModel } from "../compose/model";

/** Its value is random, because `docker inspect` shows it, and a short secret could be guessed from a digest. */
const RENEWAL_LABEL = "dynamic-scaling-lab.renewal";

/**
 * Gives the stale services a new label, so that Compose replaces them in its usual order. `--force-recreate` would also
 * replace the database in the same run. Every other service keeps the label that it has.
 */
export function labelRenewals(
  { name: project, services }: Pick<ComposeModel, "name" | "services">,
  stale: string[],
  containers: Pick<Docker.ContainerInfo, "Labels">[],
): ComposeModel["services"] {
  return mapValues(services, (service, name) => {
    const current = listReplicas(containers, project, name).at(0)?.Labels[RENEWAL_LABEL];
    const value = stale.includes(name) ? randomUUID() : current;
    return value ? { ...service, labels: { ...service.labels, [RENEWAL_LABEL]: value } } : service;
  });
}
