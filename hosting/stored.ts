/** What hosting's resources record in Pulumi's state. state.ts and release/record.ts interpret it. */
import type { Declaration } from "../lib/haproxy/protocol/declaration";
import { parseUrn } from "../lib/provider/protocol";
import { createLookup, type Recorded } from "../lib/state/lookup";
import type { Service } from "./compose/model";
import type { RelayVersion } from "./relayOrder";
import type { Project, ProjectChange } from "./release/project";
import type { ComposeServicesInputs } from "./resources/servicesInputs";

/** See hosting/resources/composeRelease.ts. */
export interface ReleaseRecord {
  /** Secret, so only the program and the provider can read it. */
  __change: ProjectChange;
  /** The outputs `done` of the project's parts, which change with each of their updates. */
  __parts: string[];
}

interface HostingOutputs {
  Compose: {
    ended?: string[];
    __unrestored?: string[];
    /** The values of the variables for secrets and configs at the last successful update. */
    __variables?: Project["variables"];
  };
  ComposeNode: { service?: Service };
  ComposeOutcome: { __checkedAt?: number };
  ComposeProject: { name: string; externalVolumes: string[] };
  ComposeRelay: RelayVersion & { name: string; service?: Service };
  ComposeRelease: ReleaseRecord;
  /** One has the services that start before the nodes, and another those that start after them. */
  ComposeServices: ComposeServicesInputs & {
    done?: string;
    webImage?: string;
    otherImages?: Record<string, string>;
  };
  /** The shared proxy. */
  Entrance: { container: string; names?: string[] };
  HaproxyConfig: { __declaration?: Declaration };
}

export const listStored = createLookup<HostingOutputs>();

/** The definitions of the nodes and the relays that Docker Compose runs, each with the name of its resource. */
export const listStoredContainers = ({ resources }: Recorded) =>
  resources.flatMap((resource) =>
    (["ComposeNode", "ComposeRelay"] as const)
      .flatMap((type) => listStored({ resources: [resource] }, type))
      .map(({ service }) => ({ name: parseUrn(resource.urn).name, service })),
  );
