/** True for `npm run test:long`, in which the simulations among the unit tests try more cases. */
export const LONG = process.env.LONG === "1";
