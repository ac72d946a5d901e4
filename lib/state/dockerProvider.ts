/** Two providers can manage the `docker:` resources: Pulumi's official one, and the fallback in tools/offline. */
import { OFFICIAL_MARKS } from "../pulumi/internals/dockerOutputs";

export type DockerProvider = "official" | "fallback";

/** The version of the official provider that belongs to the installed SDK. */
export function readProviderVersion(): string {
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  return (require("@pulumi/docker/package.json") as { version: string }).version;
}

/** A provider function that only the fallback implements. The result is a {@link FallbackIdentity}. */
export const IDENTIFY_FALLBACK = "docker:index/identifyFallback:identifyFallback";

export interface FallbackIdentity {
  /** Why the fallback replaces the official provider. Absent if Pulumi.yaml selects it or it created the stack. */
  reason?: string;
}

/** The first refresh completes the outputs of an older fallback. The second converts them to the official format. */
export const SWITCH_TO_OFFICIAL =
  "to use the official provider, run npx pulumi refresh, leave only lab below plugins.providers in Pulumi.yaml, and refresh again";

/** Types whose state is the same with both providers, or that a `lab:` type has taken over. */
const NEUTRAL_TYPES = ["docker:index/image:Image", "docker:index/service:Service"];

interface Resource {
  type: string;
  outputs?: object;
}

/**
 * Finds the provider that wrote the Docker resources of a state. Until a refresh, the official provider would replace
 * the fallback's resources, so a single one of those decides.
 *
 * @returns undefined if the state has no Docker resources
 */
export function findStateWriter(resources: Resource[]): DockerProvider | undefined {
  const managed = resources.filter(
    ({ type }) => type.startsWith("docker:") && !NEUTRAL_TYPES.includes(type),
  );
  if (managed.length === 0) return undefined;
  return managed.every(isOfficial) ? "official" : "fallback";
}

function isOfficial({ type, outputs = {} }: Resource): boolean {
  // A refresh of the official provider does not read `envs`, and without them it would still replace the container.
  // The value is a list, or an object if it is encrypted.
  const isComplete = !type.endsWith(":Container") || Boolean((outputs as { envs?: unknown }).envs);
  return isComplete && OFFICIAL_MARKS.some((mark) => mark in outputs);
}
