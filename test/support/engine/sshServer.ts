/** A server with a Docker engine that this host reaches by ssh. The server has other files, ports and addresses. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findOnPath, installPackages } from "../../../tools/setup/programs";
import { NestedEngine } from "./nestedEngine";

export class SshServer {
  /** Uses a host alias that only the ssh configuration knows. */
  readonly dockerHost = "ssh://server";

  private constructor(
    readonly nested: NestedEngine,
    /** Address of the server. */
    readonly address: string,
    private readonly folder: string,
  ) {}

  /** @param name unique in this checkout */
  static async start(name: string): Promise<SshServer> {
    if (!findOnPath("ssh")) await installPackages("openssh-client");
    const folder = mkdtempSync(join(tmpdir(), "ssh-server-"));
    const key = join(folder, "key");
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key]);
    const nested = await NestedEngine.start(name, ["debian:trixie-slim"]);
    const server = new SshServer(
      nested,
      await nested.startSsh(readFileSync(`${key}.pub`, "utf8").trim()),
      folder,
    );
    writeFileSync(
      join(folder, "config"),
      `Host server
  HostName ${server.address}
Host server ${server.address}
  User root
  IdentityFile ${key}
  UserKnownHostsFile ${folder}/known_hosts
  StrictHostKeyChecking accept-new
`,
    );
    // The program, Docker and Compose all run the first ssh on the PATH.
    const script = `#!/bin/sh\nexec ${findOnPath("ssh")} -F ${folder}/config "$@"\n`;
    writeFileSync(join(folder, "ssh"), script, { mode: 0o755 });
    process.env.PATH = `${folder}:${process.env.PATH}`;
    return server;
  }

  async remove(): Promise<void> {
    await this.nested.remove();
    rmSync(this.folder, { recursive: true });
  }
}
