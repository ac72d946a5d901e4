import type { ProxyNode } from "../../../lib/haproxy/render";
import { isNodeBackend } from "./extraServers";
import { sendCommands, tolerate } from "./haproxyCli";
import { parseTable, SHOW_FRONTENDS } from "./haproxyProcess";
import { DISABLED_DRIFT } from "../../../lib/haproxy/protocol/control";

/** Bits of srv_admin_state and srv_check_state; management.txt, "show servers state". */
const ADMIN = { maintenance: 0x01, drain: 0x08 };
const CHECK = { configured: 0x02, enabled: 0x04 };

/**
 * Finds manual changes to the running worker, made with the admin CLI, by comparing it with haproxy.cfg.
 *
 * @param nodes the servers in haproxy.cfg; all others are being removed
 * @returns a line for each difference; none if no worker runs
 */
export async function readDrift(nodes: readonly ProxyNode[]): Promise<string[]> {
  const responses = await sendCommands([SHOW_FRONTENDS, "show servers state"]).catch(
    tolerate("unavailable"),
  );
  return responses ? listDrift(responses[0], responses[1], nodes) : [];
}

/**
 * Lists the manual changes in HAProxy's output.
 *
 * @param stat frontends, in the format of `show stat`
 * @param states servers, in the format of `show servers state`
 */
export function listDrift(stat: string, states: string, nodes: readonly ProxyNode[]): string[] {
  const applied = new Set(nodes.map(({ name }) => name));
  const frontends = parseTable(stat, ",")
    .filter((cell) => cell("status") !== "OPEN")
    .map((cell) => `frontend ${cell("pxname")}: got ${cell("status")}, expected OPEN`);
  const servers = parseTable(states, " ")
    .filter((cell) => !isNodeBackend(cell("be_name")) || applied.has(cell("srv_name")))
    .flatMap((cell) => {
      const admin = Number(cell("srv_admin_state"));
      const check = Number(cell("srv_check_state"));
      const weight = cell("srv_uweight");
      const weightInFile = cell("srv_iweight");
      const differences: string[] = [];
      if (admin & ADMIN.maintenance) differences.push(DISABLED_DRIFT.maintenance);
      if (admin & ADMIN.drain) differences.push(DISABLED_DRIFT.drain);
      if (check & CHECK.configured && !(check & CHECK.enabled)) {
        differences.push("got health checks off, expected on");
      }
      if (weight !== weightInFile)
        differences.push(`got weight ${weight}, expected ${weightInFile}`);
      return differences.map(
        (difference) => `server ${cell("be_name")}/${cell("srv_name")}: ${difference}`,
      );
    });
  return [...frontends, ...servers];
}
