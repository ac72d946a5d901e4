const collator = new Intl.Collator("en", { numeric: true });

/** Sorts s2 before s10. */
export const compareNames = (a: string, b: string): number => collator.compare(a, b);
