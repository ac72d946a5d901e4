import { randomBytes } from "node:crypto";
import { markAsSecret, type ResourceType } from "../lib/provider/resourceType";

const ID_BYTES = 8;

/** Serf takes keys of 16, 24 or 32 bytes: AES-128, -192 or -256. */
const KEY_BYTES = 32;

export type IdentityInputs = Record<string, never>;

interface State {
  labId: string;
  gossipKey: unknown;
}

/** The random id and the gossip key of a lab. They are created once and kept in the state. */
export const identity: ResourceType<IdentityInputs, State> = {
  async apply() {
    const labId = randomBytes(ID_BYTES);
    const gossipKey = randomBytes(KEY_BYTES);
    return { labId: labId.toString("hex"), gossipKey: markAsSecret(gossipKey.toString("base64")) };
  },
};
