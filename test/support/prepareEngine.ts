import { prepareBuildContexts } from "../../images/buildContexts";
import { chooseEndpoint } from "../../lib/engine/endpoint";
import { waitForOtherRuns } from "./oneAtATime";

/** Jest calls this once before the tests that use the Docker engine. */
export default async function prepareEngineTests(): Promise<void> {
  // Other users, in containers, have to read the files that the tests write.
  process.umask(0o022);
  await waitForOtherRuns(chooseEndpoint(process.env).address);
  // Each test's lab copies the build contexts.
  prepareBuildContexts();
}
