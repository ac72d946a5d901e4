/** Images with real proxies from Debian and conda-forge. The program infers the kind of proxy from the image name. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { requireFromMachine } from "../jest/needs";

/** Debian has no Traefik package, and not every machine has micromamba to install it from conda-forge. */
export const hasTraefik = requireFromMachine(
  "traefik",
  spawnSync("micromamba", ["--version"]).status === 0,
);

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends haproxy nginx caddy apache2 curl && rm -rf /var/lib/apt/lists/*
RUN rm /etc/nginx/sites-enabled/* /etc/apache2/sites-enabled/* && a2enmod proxy_http headers
`;

/**
 * Builds one image with all programs, and tags it as `REPOSITORY/PROGRAM` for each.
 *
 * @returns a function that removes the tags
 */
export async function buildProxies(
  repository: string,
  programs: string[],
): Promise<() => Promise<unknown>> {
  const folder = mkdtempSync(join(tmpdir(), "proxies-"));
  const names = programs.map((program) => `${repository}/${program}`);
  const needsTraefik = programs.includes("traefik");
  try {
    if (needsTraefik) {
      const options = ["--prefix", join(folder, "conda"), "--channel", "conda-forge"];
      await spawnAsync(["micromamba", "create", "--yes", ...options, "traefik"]);
    }
    const traefik = needsTraefik ? "COPY conda/bin/traefik /usr/bin/\n" : "";
    writeFileSync(join(folder, "Dockerfile"), DOCKERFILE + traefik);
    await spawnAsync(["docker", "build", ...names.map((name) => `--tag=${name}`), folder]);
  } finally {
    rmSync(folder, { recursive: true });
  }
  return () => spawnAsync(["docker", "rmi", ...names]);
}
