import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connectDocker } from "../../lib/engine/connect";
import { BASE_IMAGE, hasImage, SUITE } from "../../lib/engine/image";
import { asRoot, findOnPath, installPackages, run, runAsRoot } from "./programs";
import type { SetupStep, InstallMethod } from "./step";

export const baseImage: SetupStep = {
  name: "Base image",
  check: async () => ((await hasImage(connectDocker(), BASE_IMAGE)) ? BASE_IMAGE : undefined),
  methods: () => {
    const pull: InstallMethod = {
      description: `pull ${BASE_IMAGE}`,
      run: () => run(["docker", "pull", BASE_IMAGE]),
    };
    const build: InstallMethod = {
      description: "build it from Debian's packages, because the pull failed",
      run: bootstrap,
    };
    return Promise.resolve(findOnPath("apt-get") && asRoot([]) ? [pull, build] : [pull]);
  },
  help: `run \`docker pull ${BASE_IMAGE}\`, or copy the image from another machine with \`docker save\` and \`docker load\``,
};

/** As in the official image: apt keeps neither packages nor its index in images based on this one. */
const APT_CLEAN_CONFIG = `DPkg::Post-Invoke { "rm -f /var/cache/apt/archives/*.deb"; };
Dir::Cache::pkgcache "";
Dir::Cache::srcpkgcache "";
`;

/** Builds the image from this machine's package mirror. Leaves out the same files as the official image. */
async function bootstrap(): Promise<void> {
  await installPackages("mmdebstrap", "debian-archive-keyring");
  const mirror = findMirror();
  const folder = mkdtempSync(join(tmpdir(), "base-image-"));
  const archive = join(folder, "root.tar");
  const excluded = ["doc", "groff", "info", "linda", "lintian", "locale", "man"];
  const options = [
    ...excluded.map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`),
    "--dpkgopt=path-include=/usr/share/doc/*/copyright",
    `--customize-hook=printf %s '${APT_CLEAN_CONFIG}' >"$1/etc/apt/apt.conf.d/docker-clean"; rm -f "$1"/var/cache/apt/*.bin`,
    // apt in the image needs the CA certificates to use an HTTPS mirror.
    ...(mirror.startsWith("https:") ? ["--include=ca-certificates"] : []),
  ];
  const mmdebstrap = ["mmdebstrap", "--variant=minbase", ...options, SUITE, archive, mirror];
  try {
    await runAsRoot(mmdebstrap);
    await run(["docker", "import", "--change", 'CMD ["bash"]', archive, BASE_IMAGE]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The mirror of Debian's main archive that apt uses on this machine. */
function findMirror(): string {
  const format = "$(ORIGIN)/$(LABEL)/$(COMPONENT) $(REPO_URI)";
  const targets = execFileSync("apt-get", ["indextargets", "--format", format], {
    encoding: "utf8",
  });
  const mirror = /^Debian\/Debian\/main (https?:\S+)$/m.exec(targets)?.[1];
  if (mirror === undefined) throw new Error("apt uses no mirror of Debian on this machine");
  return mirror;
}
