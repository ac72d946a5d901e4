/** Largest number of items that a sentence names. */
const MAX_NAMED = 6;

/** Such as `s1`, `s1 and s2`, or `s1, s2, s3, s4, s5 and 7 more`. */
export function formatList(items: readonly string[]): string {
  const named =
    items.length > MAX_NAMED
      ? [...items.slice(0, MAX_NAMED - 1), `${items.length - MAX_NAMED + 1} more`]
      : items;
  if (named.length < 2) return named.join("");
  return `${named.slice(0, -1).join(", ")} and ${named.at(-1)}`;
}
