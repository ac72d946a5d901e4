import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

const SEEDED = "Use test/support/random.ts, so that a failure can be repeated.";

export default tseslint.config(
  { ignores: ["**/node_modules/", "**/dist/", ".pulumi-state/", "sdk/index.d.ts", "**/.[_#]*"] },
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
  {
    files: ["test/**"],
    rules: {
      "no-restricted-imports": ["error", { name: "fast-check", message: SEEDED }],
      "no-restricted-properties": [
        "error",
        { object: "Math", property: "random", message: SEEDED },
      ],
    },
  },
);
