/** These packages are ES modules or import one, which Jest supports only with an experimental flag of Node.js. */
const ES_MODULES = "(@exodus/bytes|@fastify/cookie|cookie|dts-bundle-generator|fast-check)/";

const common = {
  transform: {
    [`\\.ts$|/node_modules/${ES_MODULES}`]: ["@swc/jest", { jsc: { target: "es2024" } }],
  },
  transformIgnorePatterns: [`/node_modules/(?!${ES_MODULES})`],
  // In Jest's sandbox, each lookup of a global is slow, and the simulations make millions.
  sandboxInjectedGlobals: ["Math"],
};

/** Tests on a real Docker engine. Only one run uses the engine at a time, even across checkouts. */
const onEngine = (displayName, folder, ...otherFiles) => ({
  displayName,
  testMatch: [`<rootDir>/test/${folder}/[a-z]*.test.ts`, ...otherFiles],
  testEnvironment: "<rootDir>/test/support/jest/withoutColours.mjs",
  runner: "<rootDir>/test/support/jest/runner.ts",
  globalSetup: "<rootDir>/test/support/jest/prepareEngine.ts",
  ...common,
});

/** Simulations, and tests that start the compiler, Pulumi, Compose or git several times. `npm test` leaves them to `test:unit`. */
const HEAVY = [
  "hosting/relayOrder",
  "hosting/routes",
  "images/buildContexts",
  "images/ha/canary",
  "rollout/model",
  "sdk/userProgram",
  "tools/passphrase",
  "tools/review/composeFiles",
  "tools/serverScripts",
].map((name) => `<rootDir>/test/unit/${name}.test.ts`);

export default {
  // This timeout only catches tests that hang.
  testTimeout: 900_000,
  testSequencer: "<rootDir>/test/support/jest/sequencer.mjs",
  reporters: ["default", "<rootDir>/test/support/jest/counts.mjs"],
  projects: [
    {
      displayName: "unit",
      testMatch: ["<rootDir>/test/unit/**/[a-z]*.test.ts"],
      testPathIgnorePatterns: HEAVY,
      ...common,
    },
    { displayName: "heavy", testMatch: HEAVY, ...common },
    // `npm run lint` runs these checks of the documents, the workflows and the rules for contributors.
    {
      displayName: "repository",
      testMatch: ["<rootDir>/test/repository/[a-z]*.test.ts"],
      ...common,
    },
    onEngine("e2e", "e2e/**/!(slow)"),
    // `npm run test:long` runs these, and the files that have more cases with `LONG`.
    onEngine(
      "slow",
      "e2e/**/slow",
      "<rootDir>/test/e2e/hosting/frontProxy/ipv6.test.ts",
      "<rootDir>/test/unit/rollout/model.test.ts",
      "<rootDir>/test/unit/images/ha/canary.test.ts",
    ),
    // These compare durations, so they run alone.
    onEngine("benchmark", "benchmark"),
  ],
};
