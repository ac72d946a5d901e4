/** The user's own lines for haproxy.cfg. */
export type OwnLines = ReturnType<typeof splitOwnLines>;

/**
 * Splits the file of `haproxyLines`. Its lines after `frontend` and after `backend` belong to the balancer's own sections,
 * and sections with a name are new ones.
 *
 * @throws Error that says what is expected instead
 */
export function splitOwnLines(text: string) {
  /** For the end of the frontend, for the backend of the nodes, and whole sections. */
  const own = { frontend: "", backend: "", others: "" };
  let place: keyof typeof own | undefined;
  for (const line of text.replaceAll("\r", "").trimEnd().split("\n")) {
    const isHeader = /^[^\s#]/.test(line);
    const section = line.trim();
    if (isHeader) place = section === "frontend" || section === "backend" ? section : "others";
    if (isHeader && place !== "others") continue;
    if (place === undefined && /^\s*(#|$)/.test(line)) continue;
    if (place === undefined) throw new Error("a line `frontend` or `backend` before the others");
    if (place === "backend" && /^server\s/.test(section)) {
      throw new Error("no server in the nodes' own backend; add one to a backend with a name");
    }
    own[place] += own[place] && "\n";
    own[place] += line;
  }
  return own;
}
