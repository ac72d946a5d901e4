/** The labels on a lab's objects on a Docker engine. */

/**
 * Key of the label that says which lab a container, network, service or secret belongs to. Its value is
 * the lab's random id: two checkouts may use the same stack name on one engine.
 */
export const LAB_LABEL = "dynamic-scaling-lab.id";
/** Keys of human-readable labels: the stack's name, the role, and the name of a manually added node. */
export const STACK_LABEL = "dynamic-scaling-lab.stack";
export const ROLE_LABEL = "dynamic-scaling-lab.role";
export const MANUAL_NODE_LABEL = "dynamic-scaling-lab.hand";
/** Key of the label on a spare node, which also has the label of a manually added node. */
export const SPARE_LABEL = "dynamic-scaling-lab.spare";
/** Key of a node's label with the name of the user's Compose project. The nodes belong to a separate project. */
export const PROJECT_LABEL = "dynamic-scaling-lab.project";
/** Key of the label that counts how often a container was missing; see lib/checks/generations.ts. */
export const GENERATION_LABEL = "dynamic-scaling-lab.generation";
/** Key of a node's label with a digest of edited arguments; see rollout/components/labelFixedArgs.ts. */
export const ARGUMENTS_LABEL = "dynamic-scaling-lab.arguments";
/** Key of the label on the image for `docker run`, with the id of the same image without the gossip key. */
export const IMAGE_LABEL = "dynamic-scaling-lab.image";
/** Key of the label with the version of the shared proxy. */
export const SHARED_PROXY_LABEL = "dynamic-scaling-lab.entrance";
/** Key of the label on a node with the hooks of its compose file, as JSON; see lifecycle.ts. */
export const HOOKS_LABEL = "dynamic-scaling-lab.hooks";
/** Keys of the labels on a record of anonymous volumes: their owner, and their names as JSON; see volumeRecord.ts. */
export const RECORD_LABEL = "dynamic-scaling-lab.record";
export const VOLUMES_LABEL = "dynamic-scaling-lab.volumes";
/** Key of the label that identifies what a Swarm service runs; see swarm/resources/service.ts. */
export const RUN_LABEL = "dynamic-scaling-lab.run";
/** Keys of Docker's labels on the container of a Swarm task, with the id and the name of its service. */
export const SERVICE_LABEL = "com.docker.swarm.service.id";
export const SERVICE_NAME_LABEL = "com.docker.swarm.service.name";
/** Name suffix of a container that an update has parked until its replacement serves. */
export const PREVIOUS = "-previous";

/** Whether a container's volumes survive its removal. Spare nodes and manually added nodes have no successor. */
export const keepsVolumes = (labels: Record<string, string>): boolean =>
  labels[ROLE_LABEL] === "backend" && !(MANUAL_NODE_LABEL in labels);

/** A label in the format of Pulumi's Docker provider. */
export interface Label<T = string> {
  label: string;
  value: T;
}

/** The labels on all of a lab's objects. */
export const labLabels = <T>(labId: T, stack: string): Label<T | string>[] => [
  { label: LAB_LABEL, value: labId },
  { label: STACK_LABEL, value: stack },
];

/** Converts labels to the format of Docker's API. */
export const toLabelMap = (labels: Label[] = []) =>
  Object.fromEntries(labels.map(({ label, value }) => [label, value]));
