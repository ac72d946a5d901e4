/** Places the custom rules of `haproxyLines` in haproxy.cfg, so that they apply to all visitors. */
import { isDirective, isSectionHeader, parseConfigLines, type ConfigLine } from "./configLines";

/** The lines for each position in the template. */
export interface CustomSections {
  /** Rules for the end of each frontend that visitors reach. */
  frontend: string;
  /** Rules for the backends of all services. */
  backend: string;
  /** Complete sections. */
  others: string;
  /** The frontend's rules up to its last `http-request allow`, which run before the password check. */
  exemptions?: string;
  /** Settings that apply to the balancer's published ports, and not to the frontend of a relay. */
  frontendSettings?: string;
  /** Settings, such as a timeout, that apply to the web service's nodes, and not to the nodes of other services. */
  backendSettings?: string;
  /** A copy of the frontend's `default_backend` lines, with the conditions around them. */
  defaultBackend?: string;
}

type Section = "frontend" | "backend" | "others";
type Position = keyof CustomSections;

interface SectionLine extends ConfigLine {
  section: Section;
  /** Line number of the outermost `.if`, if the line belongs to a conditional block. */
  block?: number;
}

interface PlacedLine extends SectionLine {
  position: Position;
}

const FRONTEND_SETTINGS = ["bind", "guid", "id", "maxconn", "timeout"];
const BACKEND_RULES = [
  "acl",
  "http-after-response",
  "http-request",
  "http-response",
  "redirect",
  "tcp-response",
];

/**
 * Splits the `haproxyLines` file. Lines after a bare `frontend` or `backend` go into the balancer's built-in sections,
 * and all other sections are added as they are.
 *
 * @throws Error that says what is expected instead
 */
export function splitCustomSections(text: string, hasPassword = false): CustomSections {
  const sectionLines = assignSections(parseConfigLines(text.trimEnd()));
  const lines = keepBlocksWhole(assignPositions(sectionLines, hasPassword));
  const joinLines = (position: Position) =>
    lines
      .filter((line) => line.position === position)
      .map(formatLine)
      .join("\n");
  const exemptions = joinLines("exemptions");
  const frontendSettings = joinLines("frontendSettings");
  const backendSettings = joinLines("backendSettings");
  const defaultBackend = selectDefaultBackend(lines).map(formatLine).join("\n");
  return {
    frontend: joinLines("frontend"),
    backend: joinLines("backend"),
    others: joinLines("others"),
    ...(exemptions && { exemptions }),
    ...(frontendSettings && { frontendSettings }),
    ...(backendSettings && { backendSettings }),
    ...(defaultBackend && { defaultBackend }),
  };
}

function selectDefaultBackend(lines: PlacedLine[]): PlacedLine[] {
  const choices = lines.filter(
    ({ section, words }) => section === "frontend" && words[0] === "default_backend",
  );
  const blocks = choices.flatMap(({ block }) => block ?? []);
  return lines.filter(
    (line) => choices.includes(line) || (isDirective(line) && blocks.includes(line.block!)),
  );
}

/** Names the line by its number, because its text can contain a secret. */
function refuseLine({ number }: Pick<ConfigLine, "number">, expected: string): never {
  throw new Error(`${expected} (line ${number})`);
}

const isStatement = (line: ConfigLine) => line.words.length > 0 && !isDirective(line);

/** Finds the section of each line. Omits the bare headers, and blank lines at the start of a section. */
function assignSections(lines: ConfigLine[]): SectionLine[] {
  const assigned: SectionLine[] = [];
  const openBlocks: { number: number; sectionBefore?: Section }[] = [];
  let current: Section | undefined;
  for (const line of lines) {
    const [keyword, name] = line.words;
    if (line.hasOpenQuote) refuseLine(line, "a closing quote");
    if (keyword === ".if") openBlocks.push({ number: line.number, sectionBefore: current });
    const block = openBlocks.at(0)?.number;
    if ([".elif", ".else", ".endif"].includes(keyword)) {
      const innermost = openBlocks.at(-1) ?? refuseLine(line, `\`.if\` before \`${keyword}\``);
      // If a branch has begun a section, the section of the next lines would depend on the condition.
      if (current !== innermost.sectionBefore) current = undefined;
      if (keyword === ".endif") openBlocks.pop();
    }
    if ((keyword === "frontend" || keyword === "backend") && name === undefined) {
      if (block) refuseLine(line, `\`${keyword}\` before \`.if\`, not inside the block`);
      current = keyword;
      continue;
    }
    if (isSectionHeader(line)) current = "others";
    if (current === undefined && isStatement(line)) {
      refuseLine(line, "a line `frontend` or `backend` before the others");
    }
    if (current === "backend" && keyword === "server") {
      refuseLine(line, "no server in the nodes' own backend; add one to a backend with a name");
    }
    const section = current ?? "others";
    const isPreamble = current === undefined && keyword === undefined && assigned.length === 0;
    const isLeadingBlank = line.text === "" && !assigned.some((other) => other.section === section);
    if (!isPreamble && !isLeadingBlank) assigned.push({ ...line, section, block });
  }
  if (openBlocks.length > 0) refuseLine(openBlocks[0], "`.endif` for each `.if`");
  return assigned;
}

function assignPositions(lines: SectionLine[], hasPassword: boolean): PlacedLine[] {
  const lastAllow = lines.findLast(
    ({ section, words: [keyword, action] }) =>
      section === "frontend" && keyword === "http-request" && action === "allow",
  );
  const lastExemption = hasPassword && lastAllow ? lastAllow.number : 0;
  const choosePosition = ({ number, section, words: [keyword] }: SectionLine): Position => {
    if (section === "others") return "others";
    if (section === "backend") {
      const isSetting = keyword !== undefined && !BACKEND_RULES.includes(keyword);
      return isSetting ? "backendSettings" : "backend";
    }
    if (FRONTEND_SETTINGS.includes(keyword)) return "frontendSettings";
    return number <= lastExemption ? "exemptions" : "frontend";
  };
  return lines.map((line) => ({ ...line, position: choosePosition(line) }));
}

/**
 * Moves the directives of a conditional block to its statements. If a block were split, its condition would miss some of
 * them, or would enclose built-in rules such as the password check.
 */
function keepBlocksWhole(lines: PlacedLine[]): PlacedLine[] {
  return lines.map((line) => {
    if (line.block === undefined || !isDirective(line)) return line;
    const members = lines.filter(({ block }) => block === line.block);
    const statements = members.filter(isStatement);
    const { number, position } = statements.at(0) ?? members[0];
    const apart = statements.find((statement) => statement.position !== position);
    if (apart) {
      const blocks = `one block for line ${number} and another for line ${apart.number}`;
      refuseLine(members[0], `${blocks}, because they go to different places in haproxy.cfg`);
    }
    return { ...line, position };
  });
}

/** Indents a line like the rest of haproxy.cfg, because older balancers find its sections by their indentation. */
function formatLine(line: PlacedLine): string {
  if (isSectionHeader(line)) return line.text.trimStart();
  if (line.position === "others" || line.words.length === 0) return line.text;
  const content = line.text.trimStart();
  const indentation = line.text.slice(0, -content.length) || "  ";
  // `http-request allow` does not skip the older keyword `redirect`. The syntax is the same.
  const prefix = line.words[0] === "redirect" ? "http-request " : "";
  return indentation + prefix + content;
}
