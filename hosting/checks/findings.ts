/** What the checks of a hosted site find in addition. The lab's checks pass these fields on without reading them. */
import type { Removal } from "../release/order";
import type { DeployedProject } from "../release/record";
import type { StaleContainer } from "./staleCopies";

declare module "../../lib/checks/host" {
  interface EngineFindings {
    /** Undefined before the first deployment of the project. */
    deployed?: DeployedProject;
    removals?: Removal[];
    /** Names of the containers that `docker compose up` has started beside the nodes after the switch. */
    secondCopies?: string[];
    /** Names of the original containers that the next release removes. */
    supersededOriginals?: string[];
    /** In a rollback, the image ids for the workers that do not run them yet. */
    restored?: Record<string, string>;
    /** In a rollback, a sentence for each service that it has to leave as it is. */
    unrestored?: string[];
    /** The services whose containers have data in an anonymous volume. */
    withAnonymousVolumes?: string[];
    /** Whether the site stops using the shared proxy with this update. */
    leavesSharedProxy?: boolean;
    /** Names of the services of the compose file that have to be started again. */
    stopped?: string[];
    /** Names of the workers that have crashed since the last update, and run again. */
    crashed?: string[];
    /** Names of the compose file's services for which the engine has a newer image. */
    outdated?: string[];
    /** The containers with the old content of a secret or config; undefined in a review, which has no containers. */
    staleContainers?: StaleContainer[];
    /** The records of anonymous volumes that are missing or outdated; see hosting/compose/volumeRecord.ts. */
    volumeRecords?: Record<string, Record<string, string>>;
  }

  interface BackendFindings {
    /** See `volumes` of ComposeNodeModel. */
    volumes?: Record<string, string>;
    /** The same by node name, if the nodes do not share these volumes; see hosting/compose/webNodeVolumes.ts. */
    separateVolumes?: Record<string, Record<string, string>>;
    /** Paths at which the nodes may have a `VOLUME` of their image; undefined for a single node. */
    shareable?: string[] | "all";
  }
}
