import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { listUnreadableFiles } from "../lib/checks/checkContext";
import { connectDocker } from "../lib/engine/connect";
import { findIgnoreFile, type BuildFiles } from "../lib/engine/dockerignore";
import { ignoreNoEngine } from "../lib/engine/errors";
import { findServer } from "../lib/engine/server";
import { OWN_FOLDER_HINT } from "../lib/engine/dockerCli";
import { pathOfPage } from "../lib/text/pathOfPage";
import { formatSet } from "../lib/settings/hints";
import { listInstallationWarnings } from "../hosting/checks/installation";
import { findComposeFile, findFileName, hasCompose } from "../hosting/compose/read";
import { isLoopback } from "../lib/engine/address";
import { DEFAULTS } from "../lib/settings/labConfig";
import { listContexts, type Sources } from "../hosting/compose/buildContexts";
import { findFreePorts, findFreeSubnet, isFree } from "../lib/checks/freePorts";
import { command, confirm, PROGRAM, type Values } from "./cli/command";
import { UsageError } from "./cli/usageError";
import { detectApp, isInOwnFolder } from "./init/detectApp";
import { promptForWebService } from "./init/promptForWebService";
import { readProject } from "./init/readProject";
import { checkClone, takeOverClone } from "./init/takeOverClone";
import { buildProjectFiles, wrapForTerminal, type Project } from "./init/files";
import { listFileModeWarnings } from "./init/fileModes";
import { ONE_NODE, type DerivedSettings } from "../hosting/migration/deriveSettings";
import { completeIgnored, listIgnored } from "./init/ignored";
import { findMissingSetting } from "./init/npmConfig";
import { runsPackageProgram } from "./stack/program";
import { replaceUserFile } from "./stack/replaceUserFile";
import { setUp } from "./setup";
import { isPackage, programFolder } from "./setup/paths";

const OPTIONS = {
  from: {
    value: "CLONE",
    about: "takes over the site and the settings of a clone of this program",
  },
  port: { value: "PORT", about: "port on which the application listens in its container" },
  service: { value: "NAME", about: "service of the compose file that is your application" },
  yes: { about: "changes ignore files and .npmrc without asking" },
} as const;

const PROXY_NOTE = `The application now sits behind a proxy: it sees the balancer's address instead of the visitor's, and HTTP instead of HTTPS. If it has rate limits or logins, read "Behind the balancer" in:
  ${pathOfPage("your-app")}`;

/** Without a compose file, the default of `nodeMemory` applies. */
const MEMORY_NOTE = `A node is limited to ${DEFAULTS.nodeMemory} MiB of memory, of which a JVM uses a quarter as its heap. To allow more:
  ${formatSet("nodeMemory", 2048)}`;
const DOCKERFILE_SITE = {
  ...ONE_NODE,
  notes: [...ONE_NODE.notes, MEMORY_NOTE],
};

async function init({
  from,
  port,
  service: appService,
  yes,
}: Values<typeof OPTIONS>): Promise<void> {
  const folder = process.cwd();
  if (!isPackage) {
    throw new UsageError(
      `${programFolder} is a project already: start it with npm start. To use the program in your project, ` +
        `install it there from this repository's clone URL: npm install --save-dev --allow-git=all git+URL`,
    );
  }
  // With `--from`, the clone's settings say where the application is.
  const hasOwnFolder = from === undefined && isInOwnFolder();
  const appFolder = hasOwnFolder ? ".." : ".";
  refuseExistingProject(appFolder);
  if (appService !== undefined && (from !== undefined || !findFileName(appFolder))) {
    throw new UsageError(
      `--service: got ${appService}, expected this option only with a compose file, and without --from`,
    );
  }
  let sources: Sources = { folder: appFolder };
  let scripts: string[];
  if (from === undefined) {
    const app = await detectApp(appFolder, port);
    const file = findComposeFile(app.app);
    // `start` would install Docker Compose too, but it is needed now to derive the settings from the compose file.
    if (file && !hasCompose()) await setUp();
    const model = file && (await readProject(file, appFolder, appService));
    const site = model ? await promptForWebService(model, appService, yes) : DOCKERFILE_SITE;
    if (model) sources = { compose: { model } };
    await requireReadable(listContexts(sources), yes);
    const name = model?.name ?? basename(resolve(appFolder)).replace(/[^\w.-]+/g, "-");
    const freeSettings = await findFreeSettings(name, site.settings);
    // `app` is spread again at the end, so that the user's port wins.
    scripts = writeProject({
      name,
      settings: { ...app, ...freeSettings, ...site.settings, ...app },
    });
    console.log(`\n${wrapForTerminal([...site.notes, PROXY_NOTE].join("\n"))}\n`);
  } else {
    const clone = resolve(from);
    scripts = writeProject({ name: checkClone(clone) });
    const files = takeOverClone(clone, folder).join(", ");
    console.log(`Copied from ${clone}: ${files}\nFrom now on, use only one of the two folders.`);
  }
  for (const [file, lines] of listIgnored(sources, hasOwnFolder)) {
    await addLines(file, lines, "ignores", yes);
  }
  const setting = findMissingSetting(programFolder);
  if (setting) {
    await addLines(setting.file, [setting.line], "lets npm 12 install from git with", yes);
  }
  const warnings = [
    ...listInstallationWarnings(listContexts(sources)),
    ...listFileModeWarnings(scripts),
  ];
  for (const warning of warnings) {
    console.log(`\n${wrapForTerminal(`warning: ${warning}`)}`);
  }
  console.log(`\nStart it with: ${PROGRAM} start`);
}

/** @throws UsageError if the application already has a Pulumi project that `init` would collide with */
function refuseExistingProject(appFolder: string): void {
  if (!existsSync(join(appFolder, "Pulumi.yaml"))) return;
  const folder = resolve(appFolder);
  if (runsPackageProgram(folder)) {
    const hint = appFolder === "." ? `start it with: ${PROGRAM} start` : OWN_FOLDER_HINT;
    throw new UsageError(`${folder} has a Pulumi.yaml already; ${hint}`);
  }
  if (appFolder === ".") {
    throw new UsageError(
      `${folder} has another Pulumi project. Create the site in a separate folder: mkdir site && cd site && ${PROGRAM} init`,
    );
  }
}

/** Finds a name prefix, ports and a subnet that are unused on the engine's host. */
async function findFreeSettings(name: string, site: DerivedSettings): Promise<DerivedSettings> {
  const server = findServer();
  const prefix = name
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-")
    .replace(/^-/, "")
    .slice(0, 20);
  const { httpPort, statsPort } = DEFAULTS;
  // The default port belongs to the front proxy.
  const isBehindProxy = site.publishAddress !== undefined && site.httpPort === undefined;
  const areFree = await isFree([
    // The port from the compose file is not checked, because the original containers may still listen on it.
    ...(site.httpPort === undefined ? [httpPort] : []),
    statsPort,
  ]);
  const ports = areFree && !isBehindProxy ? undefined : await findFreePorts(name);
  const isPublic = !isLoopback(String(site.publishAddress ?? ""));
  // If there is no engine, `start` installs one, which has no networks yet.
  const subnet = await findFreeSubnet(connectDocker(), name, [DEFAULTS.subnet]).catch(
    (error) => ignoreNoEngine(error) ?? DEFAULTS.subnet,
  );
  return {
    namePrefix: `${prefix.replace(/-$/, "")}-`,
    ...(ports && { httpPort: ports.httpPort, statsPort: ports.statsPort }),
    // A site on a server is visited from other computers, unless the compose file binds it to loopback.
    ...(server && isPublic && { publishAddress: "0.0.0.0" }),
    ...(subnet !== DEFAULTS.subnet && { subnet }),
  };
}

/** @returns the paths of the executable files */
function writeProject(project: Project): string[] {
  const { name } = JSON.parse(readFileSync(join(programFolder, "package.json"), "utf8")) as Project;
  const files = buildProjectFiles(name, project);
  const existing = files.filter(({ path }) => existsSync(path)).map(({ path }) => path);
  if (existing.length > 0) {
    throw new UsageError(`init would replace ${existing.join(", ")}; move it away`);
  }
  const width = Math.max(...files.map(({ path }) => path.length));
  for (const { path, text, about, isExecutable } of files) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: isExecutable ? 0o755 : 0o644 });
    console.log(`${path.padEnd(width)}  ${about}`);
  }
  return files.filter(({ isExecutable }) => isExecutable).map(({ path }) => path);
}

/** Offers to convert the ignore files of the builds. @throws Error if Docker still cannot read one of their files */
async function requireReadable(contexts: BuildFiles[], isConfirmed: boolean): Promise<void> {
  for (const file of new Set(contexts.map(findIgnoreFile))) {
    await addLines(file, [], "ignores", isConfirmed);
  }
  const problems = listUnreadableFiles(contexts);
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

/**
 * Adds the lines that a file lacks. An existing file changes only if the user agrees.
 *
 * @param effect the words that precede the added lines in the report, such as `ignores`
 */
async function addLines(
  file: string,
  lines: readonly string[],
  effect: string,
  isConfirmed: boolean,
): Promise<void> {
  const completed = completeIgnored(file, lines);
  if (completed === undefined) return;
  const added = completed.added.join(", ");
  const question = added
    ? `Add ${added} to ${file}?`
    : `Convert ${file} to UTF-8, so that it works?`;
  const isAllowed =
    !statSync(file, { throwIfNoEntry: false })?.size ||
    isConfirmed ||
    (await confirm(wrapForTerminal(question), { defaultsToYes: true }));
  if (isAllowed) replaceUserFile(file, completed.content);
  const done = added ? `${effect} ${added}` : "converted to UTF-8";
  const missing = added ? `add these lines yourself: ${added}` : "convert it to UTF-8 yourself";
  console.log(wrapForTerminal(`${file}: ${isAllowed ? done : `unchanged; ${missing}`}`));
  if (isAllowed && completed.added.includes(".git")) {
    console.log(wrapForTerminal(`If your build needs .git, remove that line from ${file}.`));
  }
}

export default command({
  about: "Creates the project files for your application in this folder.",
  details:
    "Finds compose.yaml or the Dockerfile here or, if this folder has only the package, in the folder above. Chooses free names, ports and a subnet. Replaces no file.",
  supports: "independent",
  touches: ["files", "machine"],
  options: OPTIONS,
  run: init,
});
