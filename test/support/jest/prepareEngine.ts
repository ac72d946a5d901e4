import { prepareBuildContexts } from "../../../images/buildContexts";
import { chooseEndpoint } from "../../../lib/engine/endpoint";
import { fillBuildCache } from "../engine/buildCache";
import { createPackageFolder } from "../projects/installedPackage";
import { acquireLock } from "./oneAtATime";

interface JestConfig {
  testPathPatterns: { isSet(): boolean };
}

/** Jest calls this once before the tests that use the Docker engine. */
export default async function prepareEngineTests(config?: JestConfig): Promise<void> {
  // Other users, in containers, have to read the files that the tests write.
  process.umask(0o022);
  // All runs use the same names on the engine.
  const notice = "Another run of the end-to-end tests is active. Waiting for it.";
  await acquireLock(chooseEndpoint(process.env).address, notice);
  // Each test's lab copies the build contexts.
  prepareBuildContexts();
  createPackageFolder();
  // A run of selected files, such as that of `npm test`, builds only what it needs.
  if (config && !config.testPathPatterns.isSet()) await fillBuildCache();
}
