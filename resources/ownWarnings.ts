/** `start` prints the problems of the site after its summary, so its update leaves them out. */

const VARIABLE = "SCALING_LAB_NO_SITE_WARNINGS";

/** The environment variables of an update whose command prints the warnings about the site itself. */
export const WITHOUT_SITE_WARNINGS = { [VARIABLE]: "true" };

export const printsOwnWarnings = (): boolean => Boolean(process.env[VARIABLE]);
