const transform = { "^.+\\.ts$": ["@swc/jest", { jsc: { target: "es2022" } }] };

/** Tests on a real Docker engine. Only one run uses the engine at a time, even across checkouts. */
const onEngine = (displayName, folder) => ({
  displayName,
  testMatch: [`<rootDir>/test/${folder}/[a-z]*.test.ts`],
  globalSetup: "<rootDir>/test/support/prepareEngine.ts",
  transform,
});

export default {
  // This timeout only catches tests that hang.
  testTimeout: 900_000,
  reporters: ["default", "<rootDir>/test/support/counts.mjs"],
  projects: [
    { displayName: "unit", testMatch: ["<rootDir>/test/unit/**/[a-z]*.test.ts"], transform },
    onEngine("e2e", "e2e"),
    // Only `npm run test:long` runs these.
    onEngine("slow", "e2e/slow"),
  ],
};
