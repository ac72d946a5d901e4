import { findPluginPath, readProjectFile } from "../../lib/settings/pulumiFiles";
import { downloadOfficialProvider, findOfficialProvider, mayDownload } from "./officialProvider";
import { findCli } from "../launcher/findCli";
import { project } from "./paths";
import { progress } from "./progress";

/** Downloads the official Docker provider if the project would use it. On failure, the first update says so. */
export async function provideDockerProvider(): Promise<void> {
  const isWanted = findPluginPath(readProjectFile(project), "docker")?.endsWith("docker-auto");
  if (!isWanted || findOfficialProvider() || !mayDownload()) return;
  await progress.during("Docker provider", "download", () => downloadOfficialProvider(findCli()!));
}
