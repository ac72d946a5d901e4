/** A registry for images on 127.0.0.1, from Debian's package. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findFreePorts } from "../../../lib/checks/freePorts";
import { connectDocker } from "../../../lib/engine/connect";
import { poll } from "../../../lib/engine/poll";
import { removeContainer } from "../../../lib/engine/remove";

const docker = (...args: string[]) => execFileSync("docker", args, { encoding: "utf8" }).trim();

const CONFIG = `version: 0.1
storage: { filesystem: { rootdirectory: /var/lib/registry } }
http: { addr: ":5000" }
`;

export class Registry {
  private constructor(
    /** Name of the registry's container and image. */
    private readonly name: string,
    /** Host and port, with which the names of the registry's images begin. */
    readonly address: string,
  ) {}

  static async start(site: string): Promise<Registry> {
    const name = `registry-of-${site}`;
    const folder = mkdtempSync(join(tmpdir(), "registry-"));
    const install = "apt-get update && apt-get install -y --no-install-recommends docker-registry";
    const lines = ["FROM debian:trixie-slim", `RUN ${install}`, "COPY config.yml /"];
    writeFileSync(join(folder, "Dockerfile"), lines.join("\n"));
    // Debian's default configuration requires a password.
    writeFileSync(join(folder, "config.yml"), CONFIG);
    docker("build", "--quiet", "--tag", name, folder);
    rmSync(folder, { recursive: true });
    // A test that was killed may have left the container behind.
    await removeContainer(connectDocker().getContainer(name));
    const { httpPort } = await findFreePorts(name);
    const address = `127.0.0.1:${httpPort}`;
    // It may also have left tags, which would be used instead of the images that this test pushes.
    const tags = docker("images", "--format={{.Repository}}:{{.Tag}}", `${address}/*:*`);
    if (tags) docker("rmi", "--force", ...tags.split("\n"));
    const serve = ["docker-registry", "serve", "/config.yml"];
    const options = ["--detach", `--name=${name}`, `--publish=${address}:5000`];
    docker("run", ...options, name, ...serve);
    const registry = new Registry(name, address);
    await registry.awaitReady();
    return registry;
  }

  /**
   * Builds and pushes an image, then restores the engine's tags, so that the engine gets the image only by a pull.
   *
   * @param image the repository, with or without a tag
   * @returns the image's digest
   */
  push(image: string, dockerfile: string): string {
    const folder = mkdtempSync(join(tmpdir(), "pushed-"));
    const [repository, tag = "latest"] = image.split(":");
    const name = `${this.address}/${repository}:${tag}`;
    const next = `${this.address}/${repository}:next`;
    writeFileSync(join(folder, "Dockerfile"), dockerfile);
    const before = docker("images", "--quiet", "--no-trunc", name);
    // With the containerd image store, a build would delete the image whose name it takes.
    docker("build", "--quiet", "--tag", next, folder);
    docker("tag", next, name);
    const [, digest] = /digest: (\S+)/.exec(docker("push", name))!;
    if (before) docker("tag", before, name);
    else docker("rmi", name);
    docker("rmi", next);
    rmSync(folder, { recursive: true });
    return digest;
  }

  /** Stops the registry during `work`, so that every pull fails. */
  async whileDown<T>(work: () => Promise<T>): Promise<T> {
    docker("stop", "-t", "0", this.name);
    try {
      return await work();
    } finally {
      docker("start", this.name);
      await this.awaitReady();
    }
  }

  private async awaitReady(): Promise<void> {
    // Docker closes connections until the registry listens, and Node's `fetch` can then hang forever.
    const responds = async () => {
      const signal = AbortSignal.timeout(2000);
      return (await fetch(`http://${this.address}/v2/`, { signal }).catch(() => undefined))?.ok;
    };
    await poll(responds, (ok) => ok === true, { everyMs: 200, withinMs: 60_000 });
  }

  remove(): void {
    docker("rm", "--force", "--volumes", this.name);
    const images = docker("images", "--quiet", `${this.address}/*`).split("\n").filter(Boolean);
    docker("rmi", "--force", this.name, ...new Set(images));
  }
}
