import type { ResourceType } from "../resourceType";

/** A resource that is never created: its only purpose is to fail the update. See `failUpdate` in sdk/sites.ts. */
export const refusalResource: ResourceType<{ reason: string }> = {
  check({ reason }) {
    throw new Error(reason);
  },
};
