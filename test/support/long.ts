/**
 * True for `npm run test:long`, which runs more cases, one file at a time. Only then does a test have the machine to
 * itself, so only then may it assert how long something takes.
 */
export const LONG = process.env.LONG === "1";
