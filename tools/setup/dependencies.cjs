// Installs the npm packages that a new clone or a new version needs, before a command loads them. Another program may
// read the command's output, so all messages go to standard error.
require("./checkNode.cjs");
const { spawnSync } = require("node:child_process");
const { lstatSync, readlinkSync, statSync, symlinkSync } = require("node:fs");
const { dirname, join } = require("node:path");
const process = require("node:process");

const cwd = join(__dirname, "../..");
const statFile = (file, stat = statSync) => stat(join(cwd, file), { throwIfNoEntry: false });

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

// An installed package has no package-lock.json.
const lockFile = statFile("package-lock.json");
// npm writes this file at the end of each installation.
const installRecord = statFile("node_modules/.package-lock.json");
const hasDevPackages = Boolean(statFile("node_modules/jest"));
// Tests run this file itself. The site and the other commands need less than half of the packages.
const needsDevPackages =
  require.main === module || /^(bench|blackfriday|pictures|report)$/.test(process.argv[2]);
const isUpToDate = installRecord?.mtimeMs >= lockFile?.mtimeMs;
if (lockFile && (!isUpToDate || (needsDevPackages && !hasDevPackages))) {
  // npm would empty the link's target, which belongs to another project.
  if (statFile("node_modules", lstatSync)?.isSymbolicLink()) {
    const owner = dirname(readlinkSync(join(cwd, "node_modules")));
    fail(`node_modules is a link to packages that are missing or too old; run npm ci in ${owner}`);
  }
  const omitted = needsDevPackages || hasDevPackages ? [] : ["--omit=dev"];
  const command = ["npm", "ci", ...omitted].join(" ");
  process.stderr.write(`→ npm packages: ${command} (this takes 10 to 60 s)\n`);
  // No package needs its install script, and some scripts need a compiler.
  const options = ["ci", ...omitted, "--ignore-scripts", "--no-audit", "--no-fund"];
  const { error, status } = spawnSync("npm", options, { cwd, stdio: ["inherit", 2, 2] });
  if (error) {
    fail(`npm cannot be started (${error.code}). Install it, then run the same command again.`);
  }
  if (status !== 0) {
    fail("npm ci failed. Read its message above, then run the same command again.");
  }
  if (omitted.length > 0) {
    // `--omit=dev` also omits these commands. Only a clone needs them as a dependency: an installed package has `bin`.
    const packages = join(cwd, "node_modules");
    symlinkSync("../tools/pulumi", join(packages, "pulumi"));
    for (const name of ["pulumi", "scaling-lab"]) {
      symlinkSync(`../pulumi/bin/${name}`, join(packages, ".bin", name));
    }
  }
}
