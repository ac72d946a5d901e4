/** True for `npm run test:long`, in which some files of the shorter runs try more cases. */
export const LONG = process.env.LONG === "1";

/** True for `npm run test:long -- --resume`, which skips the files that have passed on this commit. */
export const RESUME = LONG && process.env.LONG_RESUME === "1";
