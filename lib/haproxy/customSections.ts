/** The user's custom rules for haproxy.cfg, by section. */
export type CustomSections = ReturnType<typeof splitCustomSections>;

/**
 * Splits the `haproxyLines` file. Lines after a bare `frontend` or `backend` go into the balancer's built-in sections,
 * and named sections are added as they are.
 *
 * @throws Error that says what is expected instead
 */
export function splitCustomSections(text: string) {
  // Lines for the end of the frontend, lines for the nodes' backend, and complete sections.
  const sections = { frontend: "", backend: "", others: "" };
  let current: keyof typeof sections | undefined;
  for (const line of text.replaceAll("\r", "").trimEnd().split("\n")) {
    const isHeader = /^[^\s#]/.test(line);
    const trimmed = line.trim();
    if (isHeader) current = trimmed === "frontend" || trimmed === "backend" ? trimmed : "others";
    if (isHeader && current !== "others") continue;
    if (current === undefined && /^\s*(#|$)/.test(line)) continue;
    if (current === undefined) throw new Error("a line `frontend` or `backend` before the others");
    if (current === "backend" && /^server\s/.test(trimmed)) {
      throw new Error("no server in the nodes' own backend; add one to a backend with a name");
    }
    if (sections[current] !== "") sections[current] += "\n";
    sections[current] += line;
  }
  return sections;
}
