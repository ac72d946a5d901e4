/** Joins haproxy.cfg.hbs and its partials into the one text that the balancer receives. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { ifAccessible } from "../engine/errors";
import { readText } from "../text/readText";

/** The template, as messages name it. */
export const TEMPLATE = "lib/haproxy/haproxy.cfg.hbs";

interface Line {
  text: string;
  /** File and line number. */
  location: string;
}

/** A partial's name, which can be in quotes or brackets. */
const NAME = String.raw`(?<name>"[^"]+"|'[^']+'|\[[^\]]+\]|[^\s}~]+)`;
const PARTIAL = new RegExp(String.raw`(?<!\\)\{\{~?#?>\s*${NAME}`, "g");
/** A line that has only a partial without arguments. */
const PLAIN_PARTIAL = new RegExp(String.raw`^(?<indent>\s*)\{\{>\s*${NAME}\s*\}\}\s*$`);
/** A comment of Handlebars, or a line that is a comment of HAProxy. */
const COMMENT = /\{\{~?!--[^]*?--~?\}\}|^[ \t]*#.*/gm;

/** After a `#`, Handlebars would still include a partial, and only its first line would be a comment. */
const escapePartials = (comment: string) => comment.replace(/(?<!\\)\{\{~?>/g, "\\$&");

const unquote = (name: string) => name.replace(/^["'[](.*).$/, "$1");

export const fileOfPartial = (name: string) =>
  join("lib/haproxy", `${name.replace(/\.hbs$/, "")}.hbs`);

/** The names of the partials that a line includes. */
export const listPartials = (text: string) =>
  [...text.matchAll(PARTIAL)].map(({ groups }) => unquote(groups!.name));

/** @returns undefined without such a file. The template may define the partial itself. */
function findPartial(root: string, name: string): string | undefined {
  const file = fileOfPartial(name);
  return ifAccessible(() => statSync(join(root, file))) && file;
}

/**
 * Reads a file, with each plain partial replaced by its lines.
 *
 * @param parents the files that include this one
 */
function readFile(root: string, file: string, parents: string[] = []): Line[] {
  if (parents.includes(file)) throw new Error(`${file} includes itself`);
  const lines = readText(join(root, file))
    .replace(COMMENT, escapePartials)
    .replace(/\r?\n$/, "")
    .split(/\r?\n/);
  return lines.flatMap((text, index) => {
    const { indent, name } = PLAIN_PARTIAL.exec(text)?.groups ?? {};
    const partial = name && findPartial(root, unquote(name));
    if (!partial) return { text, location: `${file}:${index + 1}` };
    const included = readFile(root, partial, [...parents, file]);
    return included.map((line) => ({ ...line, text: line.text && indent + line.text }));
  });
}

let ownLines: readonly Line[] | undefined;

/** @param root the folder of a package. This package's template is read once, so a run uses one version of it. */
export function readTemplateLines(root?: string): readonly Line[] {
  if (root !== undefined) return readWithPartials(root);
  ownLines ??= readWithPartials(join(__dirname, "../.."));
  return ownLines;
}

/** A partial with arguments, or within a line, is left to Handlebars, and gets its definition at the end of the text. */
function readWithPartials(root: string): Line[] {
  const lines = readFile(root, TEMPLATE);
  const defined = new Set<string>();
  // The loop also visits the lines that it appends.
  for (const [index, { location, text }] of lines.entries()) {
    // The name of a partial can be on the next line.
    const continuation = text.trimEnd().endsWith(">") ? (lines[index + 1]?.text ?? "") : "";
    for (const name of listPartials(text + continuation)) {
      const file = findPartial(root, name);
      if (!file || defined.has(name)) continue;
      defined.add(name);
      // The last line break of the file must not split the line that includes it.
      const isWithinLine = /^\s*[^\s{]/.test(text);
      lines.push({ text: `{{#*inline "${name}"}}`, location }, ...readFile(root, file));
      lines.push({ text: isWithinLine ? "{{~/inline}}" : "{{/inline}}", location });
    }
  }
  return lines;
}
