/** What Pulumi's state records about a site on a Swarm. */
import { createLookup, type Recorded } from "../lib/state/lookup";

const listStored = createLookup<{ SwarmHaproxyConfig: { runs?: Record<string, string> } }>();

/** What each node ran when the site last served, by node name; see `run` in resources/service.ts. */
export const readReleasedRuns = (state: Recorded): Record<string, string> =>
  listStored(state, "SwarmHaproxyConfig")[0]?.runs ?? {};
