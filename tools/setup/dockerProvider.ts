import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { findPluginPath, readProjectFile } from "../../lib/settings/pulumiFiles";
import { downloadOfficialProvider, findOfficialProvider, mayDownload } from "./officialProvider";
import { findCli } from "../launcher/findCli";
import { project } from "./paths";
import { progress } from "./progress";

/** Downloads the official Docker provider if the project would use it. On failure, the first update says so. */
export async function provideDockerProvider(): Promise<void> {
  if (!usesDockerAuto() || findOfficialProvider() || !mayDownload()) return;
  await progress.during("Docker provider", "download", () => downloadOfficialProvider(findCli()!));
}

/** Whether Pulumi.yaml names plugins/docker-auto, or the script from `init` starts it. Older scripts start the fallback. */
function usesDockerAuto(): boolean {
  const path = findPluginPath(readProjectFile(project), "docker");
  if (path === undefined) return false;
  if (path.endsWith("docker-auto")) return true;
  const script = resolve(project, path, "pulumi-resource-docker");
  return existsSync(script) && readFileSync(script, "utf8").includes("/plugins/docker-auto/");
}
