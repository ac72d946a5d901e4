/** The only source of random values in tests. They are the same in every run; the variable SEED selects others. */
// eslint-disable-next-line no-restricted-imports
import * as fc from "fast-check";

export const SEED = Number(process.env.SEED ?? 1);
fc.configureGlobal({ seed: SEED });

export { fc };
