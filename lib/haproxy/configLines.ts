/** Reads lines of an HAProxy configuration as HAProxy 3.0 does; see section 2 of its configuration manual. */

export interface ConfigLine {
  /** The line as written, without the line end. */
  text: string;
  /** Line number, from 1. */
  number: number;
  /** The words without quotes, escapes and the comment; none for a blank line. Variables are not expanded. */
  words: string[];
  hasOpenQuote: boolean;
}

/** These keywords begin a section wherever they begin a line. Indentation means nothing to HAProxy. */
const SECTION_KEYWORDS = new Set([
  "backend",
  "cache",
  "crt-store",
  "defaults",
  "fcgi-app",
  "frontend",
  "global",
  "http-errors",
  "listen",
  "log-forward",
  "mailers",
  "namespace_list",
  "peers",
  "program",
  "resolvers",
  "ring",
  "userlist",
]);

export const isSectionHeader = ({ words }: ConfigLine): boolean => SECTION_KEYWORDS.has(words[0]);

/** Whether the line is a directive of HAProxy's preprocessor, such as `.if`. */
export const isDirective = ({ words: [keyword = ""] }: ConfigLine): boolean =>
  keyword.startsWith(".");

export const parseConfigLines = (text: string): ConfigLine[] =>
  text.split(/\r*\n|\r/).map((line, index) => parseLine(line, index + 1));

export interface ConfigSection {
  /** Such as `frontend`. */
  kind: string;
  /** Empty if the section has none. */
  name: string;
  /** The `defaults` section that the header names. */
  from?: string;
  /** The words of each line. All branches of an `.if` are included. */
  statements: string[][];
}

export function parseHeader({ words }: ConfigLine): Omit<ConfigSection, "statements"> {
  const hasFrom = words.at(-2) === "from";
  const [kind, name = ""] = hasFrom ? words.slice(0, -2) : words;
  return { kind, name, from: hasFrom ? words.at(-1) : undefined };
}

export function parseSections(text: string): ConfigSection[] {
  const sections: ConfigSection[] = [];
  for (const line of parseConfigLines(text)) {
    const { words } = line;
    if (isSectionHeader(line)) {
      sections.push({ ...parseHeader(line), statements: [] });
    } else if (words.length > 0) {
      sections.at(-1)?.statements.push(words);
    }
  }
  return sections;
}

const SEPARATORS = " \t\v\f";
/** Before any other character, a backslash stands for itself. */
const ESCAPE = /^\\(x[\da-fA-F]{2}|[ #\\'"nrt])/;
const CONTROL_CHARACTERS: Record<string, string> = { n: "\n", r: "\r", t: "\t" };

/** @param escape what follows the backslash */
function decodeEscape(escape: string): string {
  if (escape.startsWith("x")) return String.fromCharCode(parseInt(escape.slice(1), 16));
  return CONTROL_CHARACTERS[escape] ?? escape;
}

function parseLine(text: string, number: number): ConfigLine {
  const words: string[] = [];
  let word = "";
  let quote = "";
  for (let index = 0; index < text.length; index++) {
    const character = text[index];
    const escape = character === "\\" && quote !== "'" && ESCAPE.exec(text.slice(index))?.[1];
    if (escape) {
      word += decodeEscape(escape);
      index += escape.length;
    } else if (character === quote) {
      quote = "";
    } else if (quote) {
      word += character;
    } else if (character === '"' || character === "'") {
      quote = character;
    } else if (character === "#") {
      break;
    } else if (SEPARATORS.includes(character)) {
      words.push(word);
      word = "";
    } else {
      word += character;
    }
  }
  return { text, number, words: [...words, word].filter(Boolean), hasOpenQuote: quote !== "" };
}
