/** Compiles a Pulumi CLI without cloud support, for machines that cannot download the official one. */
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { isStray } from "../../lib/engine/strayFiles";
import { CLI_VERSION } from "../launcher/findCli";
import { run } from "../setup/programs";

const PULUMI = "github.com/pulumi/pulumi";
const MODULE = join(__dirname, "pulumi-cli");

/** Builds the programs into `bin` of this empty folder. */
export async function compileCli(cwd: string): Promise<void> {
  for (const file of ["go.mod", "go.sum"]) cpSync(join(MODULE, file), join(cwd, file));
  stubUnusedModules(cwd);
  const stamp = `-X ${PULUMI}/sdk/v3/go/common/version.Version=${CLI_VERSION}`;
  // Without debug symbols and inlining, the build takes half the time, and the commands are no slower.
  const fastBuild = ["-gcflags=all=-dwarf=false -l", `-ldflags=-s -w ${stamp}`];
  const flags = ["-v", "-trimpath", "-buildvcs=false", ...fastBuild];
  const env = { ...process.env, CGO_ENABLED: "0" };
  const build = (...packages: string[]) =>
    run(["go", "build", ...flags, ...packages], { cwd, env });
  // Compile most of Go's standard library while the modules download.
  await Promise.all([run(["go", "mod", "download"], { cwd }), build("net/http/pprof")]);
  // Without `-e`, Go would stop at the packages that are missing in the empty modules.
  await run(["go", "mod", "vendor", "-e"], { cwd });
  stubCloudPackages(join(cwd, "vendor"));
  addKeyCache(join(cwd, "vendor", PULUMI, "pkg/v3/secrets/passphrase"));
  await build("-o", "bin/", `${PULUMI}/pkg/v3/cmd/pulumi`);
  const host = "pulumi-language-nodejs";
  cpSync(join(MODULE, host), join(cwd, "bin", host));
}

/** Large modules that are needed only by packages that the offline CLI leaves out. */
const UNUSED =
  /^\t((?:cloud\.google\.com|github\.com\/(?:alecthomas|cloudflare|envoyproxy|GoogleCloudPlatform|googleapis|pb33f)|google\.golang\.org\/(?:api|genproto)(?= ))\S*)/gm;

/** Replaces the modules in {@link UNUSED} with empty ones, because Go would otherwise download them all. */
function stubUnusedModules(cwd: string): void {
  const file = join(cwd, "go.mod");
  const names = [...readFileSync(file, "utf8").matchAll(UNUSED)].map(([, name]) => name);
  for (const [i, name] of names.entries()) {
    mkdirSync(join(cwd, `empty/${i}`), { recursive: true });
    writeFileSync(join(cwd, `empty/${i}/go.mod`), `module ${name}\n`);
    appendFileSync(file, `replace ${name} => ./empty/${i}\n`);
  }
}

/**
 * Replaces vendored packages with the stubs in `small/`. (`go build -overlay` cannot do this, because it refuses files
 * in Go's module cache.)
 */
function stubCloudPackages(vendor: string): void {
  const small = join(MODULE, "small");
  for (const file of readdirSync(small, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".go") || isStray(file)) continue;
    const folder = join(vendor, dirname(file));
    for (const name of readdirSync(folder)) if (name.endsWith(".go")) rmSync(join(folder, name));
    cpSync(join(small, file), join(vendor, file));
  }
}

/** A stub cannot replace the package that derives keys, because that is in Go's standard library. */
function addKeyCache(folder: string): void {
  const file = join(folder, "kdf.go");
  writeFileSync(file, readFileSync(file, "utf8").replace('"crypto/pbkdf2"', ""));
  cpSync(join(MODULE, "keyCache.go"), join(folder, "keyCache.go"));
}
