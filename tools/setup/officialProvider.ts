/** Finds and installs Pulumi's official Docker provider. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { cache } from "../../lib/engine/cache";
import { withSharedLogin } from "../../lib/engine/dockerCli";
import { chooseEndpoint } from "../../lib/engine/endpoint";
import { Interruption, spawnAsync } from "../../lib/engine/spawnAsync";
import { readProviderVersion } from "../../lib/plan/dockerProvider";
import { pulumiHome } from "../../lib/settings/pulumiFiles";

const version = readProviderVersion();

const PROGRAM = "pulumi-resource-docker";

/** Without a network, Pulumi tries a download for 10 s. After a failure, commands skip the download for an hour. */
const RETRY_AFTER_MS = 60 * 60 * 1000;
const FAILED_DOWNLOAD = join(cache, `docker-provider-${version}.failed`);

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
  const failedAt = statSync(FAILED_DOWNLOAD, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return !isOff && Date.now() >= failedAt + RETRY_AFTER_MS;
}

/**
 * @param cli the path of the Pulumi CLI
 * @returns the provider's path; undefined if the download fails or downloads are disabled
 */
export async function downloadOfficialProvider(cli: string): Promise<string | undefined> {
  if (!mayDownload()) return;
  try {
    // In the project's folder, Pulumi would mistake the entry in Pulumi.yaml for an installed provider.
    await spawnAsync([cli, "plugin", "install", "resource", "docker", version], { cwd: "/" });
  } catch (error) {
    if (error instanceof Interruption) throw error;
    mkdirSync(cache, { recursive: true });
    writeFileSync(FAILED_DOWNLOAD, (error as Error).message);
  }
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
