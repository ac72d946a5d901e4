/**
 * Generates sdk/index.d.ts. The file is committed, because npm runs no build when it installs from git with
 * `--ignore-scripts`.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateDtsBundle } from "dts-bundle-generator";

const root = join(__dirname, "..");
export const TYPES_FILE = join(root, "sdk/index.d.ts");

export function generateTypes(): string {
  const output = { noBanner: true, exportReferencedTypes: false };
  const [types] = generateDtsBundle([{ filePath: join(root, "sdk/sites.ts"), output }], {
    preferredConfigPath: join(root, "tsconfig.json"),
  });
  return `// Generated from sdk/sites.ts by \`npm run format\`.\n\n${types}`;
}

if (require.main === module) writeFileSync(TYPES_FILE, generateTypes());
