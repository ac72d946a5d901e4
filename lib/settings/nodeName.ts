/** Derives a node's service from the node's name. */

/**
 * The suffix of all names that belong to a node's service: `.api` for `api.1`, and empty for `s1`, which runs the main
 * service. Manually added nodes never have a dot in their names.
 */
export function suffixOf(node: string): string {
  const service = node.slice(0, Math.max(node.lastIndexOf("."), 0));
  return service && `.${service}`;
}
