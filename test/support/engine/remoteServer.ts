/**
 * A server on which a user deploys: Debian with git, Node.js and the engine of this host. sshd listens on 127.0.0.1.
 * The programs `ssh` and `gh` in the folder `bin` know only this server.
 */
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { findOnPath } from "../../../tools/setup/programs";

/** Debian's Node.js is too old, so the host's Node.js and npm are mounted. */
const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update \\
 && apt-get install -y --no-install-recommends ca-certificates docker-cli git libatomic1 openssh-server \\
 && rm -rf /var/lib/apt/lists/* /etc/ssh/ssh_host_* \\
 && mkdir -p /run/sshd \\
 && ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/bin/npm \\
 && ln -s ../lib/node_modules/npm/bin/npx-cli.js /usr/bin/npx \\
 && git config --system safe.directory "*"
`;

/** Folders in which the setup has installed programs on this host. The server mounts them to skip the installation. */
const INSTALLED = [".cache/dynamic-scaling-lab", ".docker/cli-plugins", ".npm", ".pulumi/versions"];

/**
 * Starts the server.
 *
 * @param name the container's name; a container left by an aborted test is removed
 * @param folder mounted at the same path on the server, so that bind mounts from the server work on the host's engine
 * @returns a function that removes the server
 */
export function startServer(name: string, folder: string, port: number): () => void {
  const [home, bin, keys] = ["server", "bin", "keys"].map((part) => join(folder, part));
  for (const path of [home, bin, keys]) mkdirSync(path, { recursive: true });
  const docker = (args: string[], input = "") =>
    execFileSync("docker", args, { input, encoding: "utf8", stdio: ["pipe", "pipe", "inherit"] });
  const remove = () => {
    spawnSync("docker", ["rm", "--force", "--volumes", name]);
  };
  for (const key of ["host", "user"]) {
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(keys, key)]);
  }
  const sshdOptions = ["ListenAddress=127.0.0.1", "StrictModes=no"];
  // Behind a TLS proxy, npm on the server has to trust the same certificate authorities as npm on this host.
  if (process.env.NODE_EXTRA_CA_CERTS) {
    const authorities = join(keys, "authorities.pem");
    copyFileSync(process.env.NODE_EXTRA_CA_CERTS, authorities);
    sshdOptions.push(`SetEnv=NODE_EXTRA_CA_CERTS=${authorities}`);
  }
  const npm = dirname(dirname(realpathSync(findOnPath("npm")!)));
  const mounts = [
    [folder, folder],
    [process.execPath, "/usr/bin/node"],
    [npm, "/usr/lib/node_modules/npm"],
    ["/var/run/docker.sock", "/var/run/docker.sock"],
    ...INSTALLED.map((path) => [join(homedir(), path), join(home, path)]),
  ].filter(([path]) => existsSync(path));
  const start = `useradd --non-unique --uid 0 --gid 0 --home-dir "${home}" --shell /bin/sh me
mkdir -p "${home}/.ssh"; cp "${keys}/user.pub" "${home}/.ssh/authorized_keys"; chown -R 0:0 "${home}/.ssh"
exec /usr/sbin/sshd -D -e -p ${port} -h "${keys}/host" -o ${sshdOptions.join(" -o ")}`;
  remove();
  docker(["build", "--quiet", "--tag", name, "-"], DOCKERFILE);
  docker([
    "run",
    "--detach",
    "--name",
    name,
    "--network",
    "host",
    ...mounts.flatMap(([from, to]) => ["--volume", `${from}:${to}`]),
    name,
    "sh",
    "-c",
    start,
  ]);

  const hosts = join(keys, "known_hosts");
  writeFileSync(hosts, `server ${readFileSync(join(keys, "host.pub"), "utf8")}`);
  const programs = {
    // A workflow job has a separate home directory, with its own key.
    ssh: `key=${keys}/user hosts=${hosts}
case $HOME in ${folder}/*) key=$HOME/.ssh/id_ed25519 hosts=$HOME/.ssh/known_hosts ;; esac
exec ${findOnPath("ssh")} -F none -i "$key" -o HostName=127.0.0.1 -o Port=${port} -o HostKeyAlias=server \\
  -o UserKnownHostsFile="$hosts" -o BatchMode=yes "$@"`,
    "ssh-keygen": `[ "$1" != -F ] || set -- "$@" -f "${hosts}"
exec ${findOnPath("ssh-keygen")} "$@"`,
    gh: `[ "$1 $2" = "secret set" ] && mkdir -p "${folder}/secrets" && cat >"${folder}/secrets/$3"`,
  };
  for (const [program, script] of Object.entries(programs)) {
    writeFileSync(join(bin, program), `#!/bin/sh\n${script}\n`);
    chmodSync(join(bin, program), 0o755);
  }
  return () => {
    // The server's user is root, and has also written to the caches of this host's user.
    const owner = `${process.getuid!()}:${process.getgid!()}`;
    docker(["exec", name, "chown", "--recursive", owner, folder]);
    remove();
  };
}
