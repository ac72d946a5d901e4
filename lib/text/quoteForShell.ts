/** Makes a text one word of a shell command. A plain word stays as it is. */
export const quoteForShell = (text: string): string =>
  /^[\w./:@+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
