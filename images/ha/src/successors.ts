import { suffixOf } from "../../../lib/settings/nodeName";
import { sendCommands, tolerate } from "./haproxyCli";
import { parseTable, SHOW_SERVERS } from "./haproxyProcess";

/** haproxy.cfg draws one of this many numbers for a request without a sticky cookie. */
const SLOTS = 100;
/** haproxy.cfg puts each client with a sticky cookie into one of two halves, unless it is marked as new. */
const CLIENT_GROUPS = [0, 1, "new"] as const;
/** Time for a browser that has just loaded a page to request the page's assets. */
export const PAGE_LOAD_MS = 1000;

/** The round of the requests that a canary can get before and after the comparison, which does not count them. */
export const UNCOUNTED_ROUND = "uncounted";

/** Sends the sticky clients of one node to another. */
export interface Move {
  from: string;
  to: string;
  /** Which of the clients move; by default, all. */
  groups?: readonly (typeof CLIENT_GROUPS)[number][];
}

/** Rules that send requests to certain nodes, overriding the load balancing and the cookies. */
export interface Routing {
  moves: Move[];
  /** These nodes get this fraction of the requests without a cookie. */
  sample?: { nodes: string[]; fraction: number };
  /** Whether clients without a cookie are marked as new. */
  marksNew?: boolean;
}

/** Gives each leaving node a successor. Uses the last successors, which have not taken over any clients yet. */
export function pairNodes(leaving: string[], successors: string[]): Move[] {
  const free = successors.slice(-leaving.length);
  return leaving.slice(0, free.length).map((from, i) => ({ from, to: free[i] }));
}

/** Writes the maps with which haproxy.cfg routes requests during a rollout: lib/haproxy/parts/rollout.hbs. */
export class Successors {
  private readonly resetTimers = new Map<string, NodeJS.Timeout>();

  /**
   * @param node any node of the service
   * @param forMs the maps are cleared after this time, in case the update is interrupted
   */
  async route(node: string, routing: Routing, forMs: number): Promise<void> {
    const suffix = suffixOf(node);
    clearTimeout(this.resetTimers.get(suffix));
    const reset = () => void this.reset(node).catch(({ message }: Error) => console.error(message));
    this.resetTimers.set(suffix, setTimeout(reset, forMs).unref());
    await writeMaps(suffix, routing);
  }

  /** Leaves all requests to the load balancing again. A new worker starts with empty maps anyway. */
  async reset(node: string): Promise<void> {
    clearTimeout(this.resetTimers.get(suffixOf(node)));
    await writeMaps(suffixOf(node), { moves: [] }).catch(tolerate("unavailable", "undeclared"));
  }

  /**
   * Makes HAProxy count the following requests of a service under this round, and mark their responses as private.
   * Without a round, the check is over.
   */
  async beginRound(node: string, round?: string): Promise<void> {
    const map = `virt@round${suffixOf(node)}`;
    // A response between `clear` and `add` would not be marked.
    const [entries] = await sendCommands([`show map ${map}`]);
    const verb = entries.trim() === "" ? "add" : "set";
    await sendCommands([round ? `${verb} map ${map} name ${round}` : `clear map ${map}`]);
  }
}

/** @param suffix suffix of the nodes' names; see nodeName.ts */
async function writeMaps(suffix: string, { marksNew, moves, sample }: Routing): Promise<void> {
  const successors = `virt@successors${suffix}`;
  const cookies = `virt@cookies${suffix}`;
  const marks = `virt@mark-new${suffix}`;
  const slots = Array.from({ length: Math.round(SLOTS * (sample?.fraction ?? 0)) }, (_, slot) => {
    const { nodes } = sample!;
    return `add map ${successors} ${slot} ${nodes[slot % nodes.length]}`;
  });
  const [stat] = await sendCommands([SHOW_SERVERS]);
  const cookieOf = new Map(parseTable(stat, ",").map((cell) => [cell("svname"), cell("cookie")]));
  const sticky = moves.filter(({ from, to }) => cookieOf.get(from) && cookieOf.get(to));
  const targets = new Set(sticky.map(({ to }) => to));
  // Without sticky sessions, this map does not exist.
  await sendCommands([marksNew ? `add map ${marks} on yes` : `clear map ${marks}`]).catch(
    tolerate("undeclared"),
  );
  await sendCommands([`clear map ${successors}`]);
  // With a cookie of the user's own, the map of the cookies does not exist. Its clients then count as new ones.
  await sendCommands([
    ...(targets.size > 0 ? [`clear map ${cookies}`] : []),
    ...[...targets].map((to) => `add map ${cookies} ${to} ${cookieOf.get(to)}`),
    ...sticky.flatMap(({ from, to, groups = CLIENT_GROUPS }) =>
      groups.map((group) => `add map ${successors} ${cookieOf.get(from)}/${group} ${to}`),
    ),
  ]).catch(tolerate("undeclared"));
  await sendCommands(slots);
}
