import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

export default tseslint.config(
  { ignores: ["**/node_modules/", "**/dist/", ".pulumi-state/", "program.d.ts"] },
  eslint.configs.recommended,
  {
    files: ["tools/live/page.js"],
    languageOptions: { globals: { document: false, EventSource: false } },
  },
  { files: ["**/*.cjs"], languageOptions: { globals: { __dirname: false } } },
  {
    files: ["**/*.ts"],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
    // An async function that waits for nothing still gives the promise that its interface asks for.
    rules: { "@typescript-eslint/require-await": "off" },
  },
);
