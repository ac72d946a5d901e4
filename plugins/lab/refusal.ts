import type { ResourceType } from "../resourceType";

/** Never exists: it makes the update fail. See `failUpdate` in sdk/sites.ts. */
export const refusal: ResourceType<{ reason: string }> = {
  check({ reason }) {
    throw new Error(reason);
  },
};
