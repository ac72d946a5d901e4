/** Largest number of items that a sentence names. */
const MAX_NAMED = 6;
/** Largest number of items that a check's message names. */
const MAX_NAMED_BRIEFLY = 3;

/** Such as `s1`, `s1 and s2`, or `s1, s2, s3, s4, s5 and 7 more`. */
export function formatList(items: readonly string[]): string {
  const named = items.length > MAX_NAMED ? abbreviate(items, MAX_NAMED - 1) : items;
  if (named.length < 2) return named.join("");
  return `${named.slice(0, -1).join(", ")} and ${named.at(-1)}`;
}

/** Such as `s1, s2`, or `s1, s2, s3, 9 more`. */
export const formatShortList = (items: readonly string[]): string =>
  abbreviate(items, MAX_NAMED_BRIEFLY).join(", ");

/** Keeps the first items, and replaces the others with their number. */
function abbreviate(items: readonly string[], count: number): readonly string[] {
  if (items.length <= count) return items;
  return [...items.slice(0, count), `${items.length - count} more`];
}
