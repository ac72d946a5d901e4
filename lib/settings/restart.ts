/**
 * `npx scaling-lab restart` runs an update that targets only the nodes, the steps of their rollout and haproxy.cfg. This
 * is what it tells the program.
 */
import type { Version } from "./version";

export interface Restart {
  /** The version that serves. The program uses it as it uses the setting `rollback`, and so needs no build. */
  version: Version;
  /** The services whose nodes are replaced; see `suffixOf`. */
  suffixes: string[];
  /** Replaces the same nodes again. */
  command: string;
}

const VARIABLE = "SCALING_LAB_RESTART";

/** The environment variables of a Pulumi command that restarts nodes. */
export const formatRestart = (restart: Restart) => ({ [VARIABLE]: JSON.stringify(restart) });

/** @returns undefined in any other update */
export function readRestart(): Restart | undefined {
  const text = process.env[VARIABLE];
  return text ? (JSON.parse(text) as Restart) : undefined;
}

/** What a message advises after a failure. After a restart, `up` would deploy files that the user has held back. */
export const commandToRepeat = (): string => readRestart()?.command ?? "npx pulumi up";
