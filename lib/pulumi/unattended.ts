/**
 * An ordinary update also repairs the site: it starts what has stopped, and deploys every newer image on the engine.
 * `update` and `autoscale` run unattended, so they limit the program to the changes that they name.
 */
export interface Unattended {
  /** The compose file's services that switch to the image that their tag now points to. */
  outdated: string[];
  /** The services that Docker Compose may start or recreate for this, including the outdated ones. */
  selected: string[];
}

const VARIABLE = "SCALING_LAB_UNATTENDED";

/** The environment variables of a Pulumi command with this limit. */
export const formatUnattended = (limit: Unattended) => ({ [VARIABLE]: JSON.stringify(limit) });

/** @returns undefined in an ordinary update */
export function readUnattended(): Unattended | undefined {
  const text = process.env[VARIABLE];
  return text ? (JSON.parse(text) as Unattended) : undefined;
}

/** Whether this update only adds and removes nodes. */
export const isScalingOnly = (): boolean => readUnattended()?.outdated.length === 0;
