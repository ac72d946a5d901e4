/** The template of haproxy.cfg: haproxy.cfg.hbs and the files in parts/ that it includes. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The template, as messages name it. */
export const TEMPLATE = "lib/haproxy/haproxy.cfg.hbs";

interface Line {
  text: string;
  /** File and line number. */
  location: string;
}

/** Reads a file, with each line `{{> parts/NAME}}` replaced by the lines of that part. */
function readLines(root = join(__dirname, "../.."), file = TEMPLATE): Line[] {
  const lines = readFileSync(join(root, file), "utf8")
    .replace(/\r?\n$/, "")
    .split(/\r?\n/);
  return lines.flatMap((text, index) => {
    const part = /^\{\{> (parts\/\w+)\}\}$/.exec(text)?.[1];
    if (part) return readLines(root, `lib/haproxy/${part}.hbs`);
    return { text, location: `${file}:${index + 1}` };
  });
}

const joinLines = (lines: string[]) => lines.map((line) => `${line}\n`).join("");

/** The template with all parts inlined, as the balancer receives it. */
export const readTemplate = (root?: string) => joinLines(readLines(root).map(({ text }) => text));

/** The template and the parts that it includes. */
export const listTemplateFiles = (): string[] => [
  ...new Set(readLines().map(({ location }) => location.split(":")[0])),
];

export const digestTemplate = (template: string) =>
  createHash("sha256").update(template).digest("hex").slice(0, 12);

/** Identifies the template that the tests have run in HAProxy. It needs no warning where `haproxy -c` cannot run. */
export const TESTED_TEMPLATE_DIGEST = "b9a967011d1d";

/** Prefixes a Handlebars error with the file and line. Handlebars only knows the line in the inlined template. */
export function locateError(message: string): string {
  const number = /^Parse error on line (\d+)|- (\d+):\d+$/.exec(message)?.slice(1).find(Boolean);
  const location = number && readLines()[Number(number) - 1]?.location;
  const text = message
    .replace(/^Parse error on line \d+/, "Parse error")
    .replace(/ - \d+:\d+$/, "");
  return location ? `${location}: ${text}` : `${TEMPLATE}: ${message}`;
}

/**
 * Finds the line of the template that renders each line of haproxy.cfg.
 *
 * @param render renders a template
 */
export function locateLines(render: (template: string) => string): (string | undefined)[] {
  const lines = readLines();
  // Handlebars removes a line that has only a tag such as {{#if}}, so such a line must not get a marker.
  const marked = lines.map(({ text }, index) =>
    /^\{\{([#/^]|else\b).*\}\}$/.test(text) ? text : `${text}#@${index}`,
  );
  const rendered = render(joinLines(marked)).split("\n");
  return rendered.map((line) => lines[Number(/#@(\d+)$/.exec(line)?.[1])]?.location);
}
