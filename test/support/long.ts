/**
 * True for `npm run test:long`, which runs more cases, and one file at a time. Only then does a test have the machine to
 * itself, and can limit how long something takes.
 */
export const LONG = process.env.LONG === "1";
