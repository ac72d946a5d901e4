/** Formats a header and rows as lines with aligned columns. */
export function formatTable(header: string[], rows: string[][]): string[] {
  const allRows = [header, ...rows];
  const widths = header.map((_, i) => Math.max(...allRows.map((row) => row[i].length)));
  return allRows.map((row) => {
    const cells = row.map((cell, i) => cell.padEnd(widths[i]));
    return cells.join("  ").trimEnd();
  });
}

export const formatMarkdownTable = (header: string[], rows: string[][]): string =>
  [header, header.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
