/** Compiles a Pulumi CLI without clouds, for machines that cannot download the official one. */
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { isStray } from "../../lib/engine/strayFiles";
import { CLI_VERSION, SMALL } from "../launcher/findCli";
import { run } from "../setup/programs";

const PULUMI = "github.com/pulumi/pulumi";
const MODULE = join(__dirname, "pulumi-cli");

/** Renames the finished folder, so that an interruption leaves no incomplete CLI. */
export async function compileCli(): Promise<void> {
  mkdirSync(dirname(SMALL), { recursive: true });
  const cwd = mkdtempSync(`${SMALL}-`);
  try {
    for (const file of ["go.mod", "go.sum"]) cpSync(join(MODULE, file), join(cwd, file));
    emptyModules(cwd);
    const stamp = `-X ${PULUMI}/sdk/v3/go/common/version.Version=${CLI_VERSION}`;
    // Without debug symbols and inlining, the compiler needs half of the time, and the commands are not slower.
    const quick = ["-gcflags=all=-dwarf=false -l", `-ldflags=-s -w ${stamp}`];
    const flags = ["-v", "-trimpath", "-buildvcs=false", ...quick];
    const env = { ...process.env, CGO_ENABLED: "0" };
    const build = (...packages: string[]) =>
      run(["go", "build", ...flags, ...packages], { cwd, env });
    // Most of Go's own packages compile while the others arrive.
    await Promise.all([run(["go", "mod", "download"], { cwd }), build("net/http/pprof")]);
    // Without `-e`, Go would stop at the packages that are missing in the empty modules.
    await run(["go", "mod", "vendor", "-e"], { cwd });
    leaveOutClouds(join(cwd, "vendor"));
    await build("-o", "bin/", `${PULUMI}/pkg/v3/cmd/pulumi`);
    const host = "pulumi-language-nodejs";
    cpSync(join(MODULE, host), join(cwd, "bin", host));
    rmSync(SMALL, { recursive: true, force: true });
    renameSync(join(cwd, "bin"), SMALL);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Large modules that only packages without a place in the small CLI need. */
const UNUSED =
  /^\t((?:cloud\.google\.com|github\.com\/(?:alecthomas|envoyproxy|GoogleCloudPlatform|googleapis|pb33f)|google\.golang\.org\/(?:api|genproto)(?= ))\S*)/gm;

/** Puts empty modules in the places of {@link UNUSED}, because Go would download all of them. */
function emptyModules(cwd: string): void {
  const file = join(cwd, "go.mod");
  for (const [i, [, name]] of [...readFileSync(file, "utf8").matchAll(UNUSED)].entries()) {
    mkdirSync(join(cwd, `empty/${i}`), { recursive: true });
    writeFileSync(join(cwd, `empty/${i}/go.mod`), `module ${name}\n`);
    appendFileSync(file, `replace ${name} => ./empty/${i}\n`);
  }
}

/**
 * Replaces the packages that `small/` has. (`go build -overlay` cannot replace them, because it refuses files of Go's
 * module cache.)
 */
function leaveOutClouds(vendor: string): void {
  const small = join(MODULE, "small");
  for (const file of readdirSync(small, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".go") || isStray(file)) continue;
    const folder = join(vendor, dirname(file));
    for (const name of readdirSync(folder)) if (name.endsWith(".go")) rmSync(join(folder, name));
    cpSync(join(small, file), join(vendor, file));
  }
}
