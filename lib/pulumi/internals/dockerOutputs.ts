/** Outputs that the official Docker provider records for itself. docs/architecture.md gives the reasons for reading them. */

/**
 * The official provider records one of these outputs with each resource. Its substitute in tools/offline/docker-provider
 * records neither, so they tell which of the two wrote a state.
 */
export const OFFICIAL_MARKS = ["__meta", "__pulumi_raw_state_delta"];

/** The build arguments of an image, from the copy of its inputs among its outputs. */
export function readBuildArgs(outputs: object): Record<string, string> {
  const { __inputs } = outputs as { __inputs?: { build?: { args?: Record<string, string> } } };
  return __inputs?.build?.args ?? {};
}
