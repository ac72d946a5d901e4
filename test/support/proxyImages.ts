/** Images with real proxies, from Debian's and conda-forge's packages. The program reads the kind of a proxy from its image's name. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runAside } from "../../lib/engine/spawnAsync";

/** Debian has no package of Traefik, and not every machine has a program that installs it from conda-forge. */
export const hasTraefik = spawnSync("micromamba", ["--version"]).status === 0;

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends haproxy nginx caddy apache2 curl && rm -rf /var/lib/apt/lists/*
RUN rm /etc/nginx/sites-enabled/* /etc/apache2/sites-enabled/* && a2enmod proxy_http headers
`;

/** Builds one image with all programs, and gives it the name `REPOSITORY/PROGRAM` for each. @returns removes the names */
export async function buildProxies(
  repository: string,
  programs: string[],
): Promise<() => Promise<unknown>> {
  const folder = mkdtempSync(join(tmpdir(), "proxies-"));
  const names = programs.map((program) => `${repository}/${program}`);
  const needsTraefik = programs.includes("traefik");
  try {
    if (needsTraefik) {
      const place = ["--prefix", join(folder, "conda"), "--channel", "conda-forge"];
      await runAside(["micromamba", "create", "--yes", ...place, "traefik"]);
    }
    const traefik = needsTraefik ? "COPY conda/bin/traefik /usr/bin/\n" : "";
    writeFileSync(join(folder, "Dockerfile"), DOCKERFILE + traefik);
    await runAside(["docker", "build", ...names.map((name) => `--tag=${name}`), folder]);
  } finally {
    rmSync(folder, { recursive: true });
  }
  return () => runAside(["docker", "rmi", ...names]);
}
