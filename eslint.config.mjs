import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

const SEEDED = "Use test/support/data/random.ts, so that a failure can be repeated.";

/** Shortcuts that save a line and cost clarity, and a verb that says nothing. */
const UNCLEAR = [
  {
    selector: "ObjectExpression > SpreadElement > ObjectExpression",
    message: "List the properties directly.",
  },
  { selector: "SpreadElement > ArrayExpression", message: "List the elements directly." },
  {
    selector: "VariableDeclarator[id.type=ArrayPattern][init.type=ArrayExpression]",
    message: "Declare each variable on its own line.",
  },
  {
    selector: ":matches(FunctionDeclaration, VariableDeclarator)[id.name=/^describe/]",
    message: "Use a verb that says what the function does, such as build, format or parse.",
  },
];

const SWALLOWED = [
  "CatchClause[param=null]",
  "CallExpression[callee.property.name=catch] > :function[params.length=0]",
  "CallExpression[callee.property.name=then] > :function[params.length=0]:nth-child(2)",
].map((selector) => ({
  selector,
  message: "Name the error that you expect, and pass on the others; see lib/engine/errors.ts.",
}));

const onlyTypesFrom = (pattern, message) => ({
  "no-restricted-imports": [
    "error",
    { patterns: [{ group: [pattern], message, allowTypeImports: true }] },
  ],
});

export default tseslint.config(
  { ignores: ["**/node_modules/", "**/dist/", ".pulumi-state/", "sdk/index.d.ts", "**/.[_#]*"] },
  eslint.configs.recommended,
  {
    rules: {
      "id-denylist": ["error", "it"],
      "no-restricted-syntax": ["error", ...UNCLEAR],
      "no-sequences": ["error", { allowInParentheses: false }],
      "one-var": ["error", "never"],
    },
  },
  { ignores: ["test/**"], rules: { "no-restricted-syntax": ["error", ...UNCLEAR, ...SWALLOWED] } },
  { files: ["**/*.cjs"], languageOptions: { globals: { __dirname: false } } },
  {
    files: ["**/*.ts"],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
    // An async function without `await` is fine if its interface requires a promise.
    rules: { "@typescript-eslint/require-await": "off" },
  },
  {
    files: ["index.ts", "*/index.ts", "{sdk,summary}/*.ts", "**/{checks,components}/*.ts"],
    ignores: ["test/**"],
    rules: onlyTypesFrom("**/resources/**", "The program does not run the provider's code."),
  },
  {
    files: ["**/resources/**/*.ts", "lib/provider/**/*.ts"],
    ignores: ["test/**"],
    rules: onlyTypesFrom("**/components/**", "The provider does not run the program's code."),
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
  {
    files: ["test/unit/**"],
    rules: {
      "no-restricted-syntax": [
        "error",
        ...UNCLEAR,
        {
          selector:
            "CallExpression[arguments.0.value=git][arguments.1.elements.0.value=/^(archive|check-ignore|grep|log|ls-files|rev-parse|show)$/]",
          message:
            "A download has no .git. Move this check to test/repository, or name the test's own repository with -C.",
        },
      ],
    },
  },
  {
    files: ["test/{benchmark,e2e}/**"],
    rules: {
      "no-restricted-syntax": [
        "error",
        ...UNCLEAR,
        {
          selector:
            "MemberExpression[object.name=/^(test|describe)$/][property.name=/^(skip|only|todo)$/]",
          message: "Use requireFromMachine, so that no test is left out unnoticed.",
        },
      ],
    },
  },
);
