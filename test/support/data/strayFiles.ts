import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The first bytes of an AppleDouble file (`._NAME`). No parser accepts them. */
const CONTENT = Buffer.from("00051607", "hex");

/** What desktops leave beside a file. */
export const listDesktopFiles = (name: string) => [
  ".DS_Store",
  `._${name}`,
  "Thumbs.db",
  "desktop.ini",
  `${name}:Zone.Identifier`,
];

/** What desktops and editors leave beside a file. */
export const listStrayFiles = (name: string) => [
  ...listDesktopFiles(name),
  ".idea/workspace.xml",
  ".vscode/settings.json",
  `.${name}.swp`,
  `.${name}.swo`,
  `${name}~`,
  `#${name}#`,
  `.#${name}`,
];

export function leaveFiles(folder: string, names: string[]): void {
  for (const name of names) {
    const path = join(folder, name);
    mkdirSync(join(path, ".."), { recursive: true });
    // An Emacs lock file is a dangling symlink.
    if (name.startsWith(".#")) symlinkSync("me@laptop.1234", path);
    else writeFileSync(path, CONTENT);
  }
}
