/** The layers that many tests share. */
import { join } from "node:path";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { prebuildImages } from "../../../tools/setup/earlyImages";
import { engine, removeObjects } from "../lab/checkout";

/** The Dockerfiles of the small fixtures begin with exactly these lines, so that Debian's packages are installed once. */
export const FIXTURE_BASE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nodejs python3
`;

const STACK = "e2e-cache";

/** Builds these layers in advance, so that no test with a deadline runs beside their build. Only the cache stays. */
export async function fillBuildCache(): Promise<void> {
  const fixture = join(__dirname, "../rolloutApp");
  await Promise.all([
    prebuildImages(STACK),
    spawnAsync(["docker", "build", `--tag=${STACK}-fixture`, fixture]),
  ]);
  await removeObjects(engine, STACK);
}
