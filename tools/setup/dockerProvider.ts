import { findPluginPath, readProjectFile } from "../../lib/settings/pulumiFiles";
import { downloadOfficial, findOfficial, mayDownload } from "./officialProvider";
import { findCli } from "../launcher/findCli";
import { project } from "./paths";
import { progress } from "./progress";

/** Downloads the official Docker provider if the project would use it. On failure, the first update says so. */
export async function provideDockerProvider(): Promise<void> {
  const isWanted = findPluginPath(readProjectFile(project), "docker")?.endsWith("docker-auto");
  if (!isWanted || findOfficial() || !mayDownload()) return;
  await progress.during("Docker provider", "download", () => downloadOfficial(findCli()!));
}
