/** Two providers can manage the `docker:` resources: Pulumi's official one, and the fallback in plugins/docker. */

export type DockerProvider = "official" | "fallback";

/** The function that only the fallback has. It returns a {@link FallbackIdentity}. */
export const IDENTIFY_FALLBACK = "docker:index/identifyFallback:identifyFallback";

export interface FallbackIdentity {
  /** Why it runs instead of the official provider. Absent if Pulumi.yaml asks for it, or if it has created the stack. */
  reason?: string;
}

/** The variable in which plugins/docker-auto gives the fallback this reason. */
export const FALLBACK_REASON = "SCALING_LAB_FALLBACK_REASON";

export const SWITCH_TO_OFFICIAL =
  "to use the official provider, leave only lab below plugins.providers in Pulumi.yaml, and run: pulumi refresh";

/** Types whose state is the same with both providers, or that a `lab:` type has taken over. */
const NEUTRAL_TYPES = ["docker:index/image:Image", "docker:index/service:Service"];

/** The official provider records one of these outputs with each resource, and the fallback neither. */
export const OFFICIAL_MARKS = ["__meta", "__pulumi_raw_state_delta"];

/**
 * Which provider has written the Docker resources of a state. Until a refresh, the official provider would replace those of
 * the fallback, so one of them decides.
 *
 * @returns undefined if there are none
 */
export function findStateWriter(
  resources: { type: string; outputs?: object }[],
): DockerProvider | undefined {
  const managed = resources.filter(
    ({ type }) => type.startsWith("docker:") && !NEUTRAL_TYPES.includes(type),
  );
  if (managed.length === 0) return undefined;
  const isOfficial = managed.every(({ outputs = {} }) =>
    OFFICIAL_MARKS.some((mark) => mark in outputs),
  );
  return isOfficial ? "official" : "fallback";
}
