/**
 * Generates sdk/index.d.ts. The file is committed, because npm runs no build when it installs from git with
 * `--ignore-scripts`.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateDtsBundle } from "dts-bundle-generator";
import type { Key } from "../lib/settings/labConfig";
import { SETTINGS } from "../lib/settings/settings";

const root = join(__dirname, "..");
export const TYPES_FILE = join(root, "sdk/index.d.ts");

export function generateTypes(): string {
  const output = { noBanner: true, exportReferencedTypes: false };
  const [types] = generateDtsBundle([{ filePath: join(root, "sdk/sites.ts"), output }], {
    preferredConfigPath: join(root, "tsconfig.json"),
  });
  return `// Generated from sdk/sites.ts by \`npm run format\`.\n\n${addDescriptions(types)}`;
}

/** An editor cannot follow a link into the manual, so the text names the page. */
const withoutLinks = (text: string) =>
  text.replace(
    /\[(.+?)\]\(([^#)]*).*?\)/g,
    (_link, label: string, page: string) => `${label} (docs/${page || "reference.md"})`,
  );

/** Editors show a comment on a property of `SETTINGS` for the same property of `SiteSettings`. */
const addDescriptions = (types: string) =>
  types.replace(
    /^\t(\w+): Setting</gm,
    (line, key: Key) => `\t/** ${withoutLinks(SETTINGS[key].about)} */\n${line}`,
  );

if (require.main === module) writeFileSync(TYPES_FILE, generateTypes());
