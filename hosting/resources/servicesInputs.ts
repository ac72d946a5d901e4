/** The inputs of `ComposeServices`, which runs one part of a project: the services before the nodes, or those after them. */
import type { Restarts } from "../compose/changes";
import type { ComposeModel } from "../compose/model";
import type { Removal } from "../release/order";
import type { ProjectChange } from "../release/project";
import type { Roles } from "../release/roles";
import type { VolumeInputs } from "./composeVolumes";

/** See hosting/components/services.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeServicesInputs extends Omit<ComposeModel, "name">, VolumeInputs {
  /** Services that have to be restarted; absent if there are none. */
  stopped?: string[];
  /** Containers of `docker compose up` that run beside the nodes, and have to stop; absent if there are none. */
  secondCopies?: string[];
  /** Workers that have crashed lately, so that even an update without changes checks them; absent if there are none. */
  crashed?: string[];
  /** Services whose containers do not have the declared image; absent if there are none. */
  outdated?: string[];
  /** Workers whose containers have the old content of a secret or config; absent if there are none. */
  stale?: string[];
  /** The same for jobs. That is no reason to run one, so they are replaced only by an update that runs them anyway. */
  __staleJobs?: string[];
  /** In an unattended update, the only services that Compose may start or recreate; see lib/pulumi/unattended.ts. */
  __selected?: string[];
  /** Other parts of the file that the services use, such as `models`; absent if there are none. */
  others?: object;
  /** Id of the web service's image, if Compose will not pull another one. Added by the plugin. */
  __webImage?: string;
  /** See hosting/compose/changes.ts. Older states do not have this field. */
  __restarts?: Restarts;
  __folder: string;
  /** Like `__web`, for the other services that nodes run; absent if there are none. */
  __others?: string[];
  /** Names of all services in the file, including the project's other part. */
  __all: string[];
  /** Like `__webImage`, by service. */
  __otherImages?: Record<string, string | undefined>;
  /** The balancer's container, if these services start after it. The nodes have to serve after each change. */
  __balancer?: string;
  /** For both parts. Absent in a rollback, which runs no job, and restores the workers after the nodes. */
  __roles?: Roles;
  /** The whole project; secret. Only the part before the nodes has it, and not in a rollback. */
  __change?: ProjectChange;
  /** The services of both parts that are no longer in the file; absent if there are none. */
  __removals?: Removal[];
  /** In the part after the nodes, the removed services that are in its way; absent if there are none. */
  __lateRemovals?: Removal[];
  /** Set if the last update has failed after this part. */
  __isRetry?: true;
  __isRollback?: true;
  /** The services whose containers have data in an anonymous volume; absent if there are none. */
  __withAnonymousVolumes?: string[];
}

/** The services of this part that nodes run. */
export const listNodeServices = ({ __others = [], __web, services }: ComposeServicesInputs) =>
  [__web, ...__others].filter((name) => name in services);

/** Whether this is the part of the project that starts before the nodes. That part replaces the networks for both. */
export const startsBeforeNodes = ({ services, __web: web }: ComposeServicesInputs) =>
  web in services;

export const isPrebuilt = ({ services }: ComposeServicesInputs, name: string) =>
  services[name] !== undefined && services[name].build === undefined;
