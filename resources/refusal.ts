import type { ResourceType } from "../lib/provider/resourceType";

export interface RefusalInputs {
  reason: string;
}

/** A resource that is never created: its only purpose is to fail the update. See `failUpdate` in sdk/sites.ts. */
export const refusalResource: ResourceType<RefusalInputs> = {
  check({ reason }) {
    throw new Error(reason);
  },
};
