/** True for `npm run test:long`, in which some files of the shorter runs try more cases. */
export const LONG = process.env.LONG === "1";
