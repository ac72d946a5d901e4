/** Finds edits of the template that HAProxy accepts without applying them. */
import { parseSections } from "../haproxy/configLines";
import { TEMPLATE } from "../haproxy/templateLines";
import { formatSet } from "../settings/hints";

/** @param text the rendered haproxy.cfg */
export function listTemplateWarnings(text: string): string[] {
  const backend = parseSections(text).find(({ name }) => name === "nodes");
  const cookies = backend?.statements.filter(([keyword]) => keyword === "cookie") ?? [];
  // The last line wins, and the built-in one is dynamic.
  if (cookies.length < 2 || !/^cookie SERVERID .* dynamic$/.test(cookies.at(-1)!.join(" ")))
    return [];
  return [
    `${TEMPLATE}: the built-in sticky cookie overrides your line "${cookies[0].join(" ")}". To use yours, run:\n` +
      `  ${formatSet("stickySessions", false)}`,
  ];
}
