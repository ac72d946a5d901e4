/**
 * An ordinary update also repairs the site: it starts what has stopped, and deploys every newer image that the engine has.
 * `update` and `autoscale` run while nobody watches, so they tell the program to do only the part that they name.
 */
export interface Unattended {
  /** The services of the compose file that get the image that has their name now. */
  outdated: string[];
  /** The services that Docker Compose may start or recreate for this. They include the outdated ones. */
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
