/** Finds and installs Pulumi's official Docker provider. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { withSharedLogin } from "../../lib/engine/dockerCli";
import { chooseEndpoint } from "../../lib/engine/endpoint";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { pulumiHome } from "../../lib/pulumi/internals/files";
import { readProviderVersion } from "../../lib/state/dockerProvider";
import { hasFailedRecently, tryDownload } from "./download";

const version = readProviderVersion();

const PROGRAM = "pulumi-resource-docker";
const DOWNLOAD = `docker-provider-${version}`;

/** Looks where Pulumi does: on the PATH, and then among the installed plugins. */
export function findOfficialProvider(): string | undefined {
  const isOurs = (folder: string) => existsSync(resolve(folder, "../lab/pulumi-resource-lab"));
  const onPath = (process.env.PATH ?? "").split(delimiter).filter((folder) => !isOurs(folder));
  const installed = join(pulumiHome, "plugins", `resource-docker-v${version}`);
  // Pulumi keeps this file beside a plugin until its installation is complete.
  const folders = existsSync(`${installed}.partial`) ? onPath : [...onPath, installed];
  return folders.map((folder) => join(folder, PROGRAM)).find((file) => existsSync(file));
}

/** False if the user has disabled downloads, or if a download has failed recently. */
export function mayDownload(): boolean {
  const isOff = /^(1|true)$/i.test(process.env.PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION ?? "");
  return !isOff && !hasFailedRecently(DOWNLOAD);
}

/**
 * @param cli the path of the Pulumi CLI
 * @returns the provider's path; undefined if the download fails or downloads are disabled
 */
export async function downloadOfficialProvider(cli: string): Promise<string | undefined> {
  if (!mayDownload()) return;
  // In the project's folder, Pulumi would mistake the entry in Pulumi.yaml for an installed provider.
  await tryDownload(DOWNLOAD, () =>
    spawnAsync([cli, "plugin", "install", "resource", "docker", version], { cwd: "/" }),
  );
  return findOfficialProvider();
}

/** Environment variables that point the official provider, which ignores Docker contexts, at the CLI's engine. */
export function buildEngineEnv(): Record<string, string> {
  const { address, context } = chooseEndpoint(process.env);
  const certificates = context && findCertificates(context);
  return {
    DOCKER_HOST: address,
    PATH: withSharedLogin(process.env).PATH!,
    ...(certificates && { DOCKER_CERT_PATH: certificates, DOCKER_TLS_VERIFY: "1" }),
  };
}

function findCertificates(context: string): string | undefined {
  const inspect = ["context", "inspect", "--format", "{{.Storage.TLSPath}}", context];
  const folder = join(execFileSync("docker", inspect, { encoding: "utf8" }).trim(), "docker");
  return existsSync(join(folder, "cert.pem")) ? folder : undefined;
}
