/** Puts any text into GitHub's Markdown so that it stays text: no markup, link or mention. */

/** A word that means nothing to Markdown, with the punctuation around it. */
const PLAIN_WORD = /^\(?[\p{L}\p{N}→]+(['-]\p{L}+)*[.,;:)]*$/u;

/** Escaping would not stop GitHub from linking `@name` or `#1`, so each unusual word becomes code. */
export const formatText = (text: string): string =>
  text.replace(/\s+/g, " ").replace(/\S+/g, (word) => {
    if (PLAIN_WORD.test(word)) return word;
    const [, code, punctuation] = /^(.+?)([.,;]?)$/su.exec(word)!;
    return formatCode(code) + punctuation;
  });

export function formatCode(text: string): string {
  const ticks = buildFence(text, 1);
  const padding = text.includes("`") ? " " : "";
  return `${ticks}${padding}${text.replace(/\s+/g, " ")}${padding}${ticks}`;
}

/** @param maxBytes a longer text is cut at the end of a line */
export function formatBlock(text: string, language: string, maxBytes: number): string {
  let shown = text;
  if (Buffer.byteLength(text) > maxBytes) {
    const beginning = Buffer.from(text).toString("utf8", 0, maxBytes);
    const lines = beginning.slice(0, beginning.lastIndexOf("\n") + 1);
    shown = `${lines}… shortened, because a comment cannot be longer`;
  }
  const ticks = buildFence(shown, 3);
  return `${ticks}${language}\n${shown}\n${ticks}`;
}

/** More backticks than the text has in a row. */
function buildFence(text: string, shortest: number): string {
  let length = shortest;
  for (const [ticks] of text.matchAll(/`+/g)) length = Math.max(length, ticks.length + 1);
  return "`".repeat(length);
}
