// Installs what a new clone lacks, and what a new version needs, before a command loads it. What the command prints may be for
// another program, so all messages go to standard error.
require("./checkNode.cjs");
const { spawnSync } = require("node:child_process");
const { lstatSync, readlinkSync, statSync, symlinkSync } = require("node:fs");
const { dirname, join } = require("node:path");
const process = require("node:process");

const cwd = join(__dirname, "../..");
const find = (file, look = statSync) => look(join(cwd, file), { throwIfNoEntry: false });

function stop(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

// An installed package has no package-lock.json. npm writes the other file at the end of each installation.
const [wanted, installed] = ["package-lock.json", "node_modules/.package-lock.json"].map((it) =>
  find(it),
);
const hasAll = Boolean(find("node_modules/jest"));
// Tests run this file itself. The site and the other commands need less than half of the packages.
const needsAll =
  require.main === module || /^(bench|blackfriday|pictures|report)$/.test(process.argv[2]);
if (wanted && (!(installed?.mtimeMs >= wanted.mtimeMs) || (needsAll && !hasAll))) {
  // npm would empty the folder of the other project.
  if (find("node_modules", lstatSync)?.isSymbolicLink()) {
    const owner = dirname(readlinkSync(join(cwd, "node_modules")));
    stop(`node_modules is a link to packages that are missing or too old; run npm ci in ${owner}`);
  }
  const omitted = needsAll || hasAll ? [] : ["--omit=dev"];
  const command = ["npm", "ci", ...omitted].join(" ");
  process.stderr.write(`→ npm packages: ${command} (this takes 10 to 60 s)\n`);
  // No package needs its install script, and some scripts need a compiler.
  const options = ["ci", ...omitted, "--ignore-scripts", "--no-audit", "--no-fund"];
  const { error, status } = spawnSync("npm", options, { cwd, stdio: ["inherit", 2, 2] });
  if (error) {
    stop(`npm cannot be started (${error.code}). Install it, then run the same command again.`);
  }
  if (status !== 0) {
    stop("npm ci failed. Read its message above, then run the same command again.");
  }
  if (omitted.length > 0) {
    // npm has left out these commands too, because an installed package has its own.
    const packages = join(cwd, "node_modules");
    symlinkSync("../tools/pulumi", join(packages, "pulumi"));
    for (const name of ["pulumi", "scaling-lab"]) {
      symlinkSync(`../pulumi/bin/${name}`, join(packages, ".bin", name));
    }
  }
}
