// Installs the npm packages that a new clone or a new version needs, before a command loads them. Another program may
// read the command's output, so all messages go to standard error.
require("./checkNode.cjs");
const { spawnSync } = require("node:child_process");
const { lstatSync, readlinkSync, renameSync, statSync, symlinkSync } = require("node:fs");
const { dirname, join } = require("node:path");
const process = require("node:process");

const cwd = join(__dirname, "../..");
// npm writes this file at the end of each installation.
const INSTALL_RECORD = "node_modules/.package-lock.json";
const statFile = (file, stat = statSync) => stat(join(cwd, file), { throwIfNoEntry: false });

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

/** @param onRefusal runs if npm fails by itself, without being killed */
function runNpm(args, onRefusal) {
  const command = ["npm", ...args].join(" ");
  process.stderr.write(`→ npm packages: ${command} (this takes 10 to 60 s)\n`);
  // No package needs its install script, and some scripts need a compiler.
  const options = [...args, "--ignore-scripts", "--no-audit", "--no-fund"];
  const { error, status } = spawnSync("npm", options, { cwd, stdio: ["inherit", 2, 2] });
  if (error || status > 0) onRefusal?.();
  if (error) {
    fail(`npm cannot be started (${error.code}). Install it, then run the same command again.`);
  }
  // `npx` finds no command while the packages are missing.
  if (status !== 0) fail(`${command} failed. Read its message above, then run: npm run setup`);
}

/** Installs the locked versions too, but keeps the packages that are there, even without a network. */
function addDevPackages() {
  const record = join(cwd, INSTALL_RECORD);
  // Without the record, the next command knows that this installation was interrupted.
  renameSync(record, `${record}.previous`);
  runNpm(["install", "--no-save"], () => renameSync(`${record}.previous`, record));
}

/** `--omit=dev` also omits the commands for `npx`. Only a clone needs them as a dependency: an installed package has `bin`. */
function linkCommands() {
  const links = {
    "node_modules/pulumi": "../tools/pulumi",
    "node_modules/.bin/pulumi": "../pulumi/bin/pulumi",
    "node_modules/.bin/scaling-lab": "../pulumi/bin/scaling-lab",
  };
  for (const [link, target] of Object.entries(links)) {
    if (!statFile(link, lstatSync)) symlinkSync(target, join(cwd, link));
  }
}

function installMissing(lockFile, command) {
  const isUpToDate = statFile(INSTALL_RECORD)?.mtimeMs >= lockFile.mtimeMs;
  const hasDevPackages = Boolean(statFile("node_modules/jest"));
  // Tests run this file itself. The site and the other commands need less than half of the packages.
  const needsDevPackages =
    require.main === module || /^(bench|blackfriday|pictures|report)$/.test(command);
  const isComplete = isUpToDate && (hasDevPackages || !needsDevPackages);
  // npm would empty the link's target, which belongs to another project.
  if (statFile("node_modules", lstatSync)?.isSymbolicLink()) {
    if (isComplete) return;
    const owner = dirname(readlinkSync(join(cwd, "node_modules")));
    fail(`node_modules is a link to packages that are missing or too old; run npm ci in ${owner}`);
  }
  if (!isUpToDate) {
    runNpm(needsDevPackages || hasDevPackages ? ["ci"] : ["ci", "--omit=dev"]);
  } else if (!isComplete) {
    addDevPackages();
  }
  // An installation can also be interrupted after npm has finished.
  if (!isComplete || /^(setup|start)$/.test(command)) linkCommands();
}

// An installed package has no package-lock.json.
const lockFile = statFile("package-lock.json");
if (lockFile) installMissing(lockFile, process.argv[2]);
