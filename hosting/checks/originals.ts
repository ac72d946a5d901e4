/**
 * The first deployment must not change a service that Docker Compose already runs. Without this check, a site that was
 * started with options such as `-f` would get the default files, which often have development settings and other volumes.
 */
import { relative, resolve } from "node:path";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { formatSet, formatUnset } from "../../lib/settings/hints";
import { formatList } from "../../lib/text/formatList";
import { quoteForShell } from "../../lib/text/quoteForShell";
import { countReplicas, type ComposeModel } from "../compose/model";
import { listReadFiles, readWithOptions, type ComposeFile } from "../compose/read";
import { isAuxiliary } from "../compose/webService";
import { compareContainer, compareModels } from "../migration/differences";
import { formatInvocation, listOptions, type Invocation } from "../migration/invocation";
import { listOriginals, type Original } from "../migration/originals";
import { planRemedy, type Remedy } from "../migration/remedy";
import { isWithin } from "./mountedFiles";

export interface FirstDeployment {
  file: ComposeFile;
  /** Includes a proxy that the balancer replaces. */
  model: ComposeModel;
  /** The web service, or in `init` the candidates for it. */
  webServices: string[];
  /** Undefined in `init`, which has not written them yet. */
  settings?: { app: string; appProject: string; nodeCount: number };
}

/** An original container, and the project as its options give it today; undefined if Compose cannot read that. */
type Compared = Original & { started?: ComposeModel };

/**
 * @returns warnings
 * @throws Error with the services that would change, and the remedy
 */
export async function checkOriginals(deployment: FirstDeployment): Promise<string[]> {
  const { file, model, settings, webServices } = deployment;
  const { originals, projects } = await listOriginals(file.folder);
  const own = originals.filter(({ invocation }) => invocation.project === model.name);
  const others = originals.filter(
    (original) =>
      !settings?.appProject &&
      !own.includes(original) &&
      webServices.includes(original.service) &&
      usesFolder(original, file.folder),
  );
  const runningOther = others.find(({ isRunning }) => isRunning);
  if (others.length > 0 && !projects.includes(model.name)) {
    throw new Error(explainOtherProject(runningOther ?? others[0], deployment));
  }

  const compared = readStartedModels(own, file.folder);
  await refuseChanges(compared, deployment);
  const warnings = [
    ...listUnreadWarnings(compared, file.folder),
    ...listCountWarnings(compared, deployment),
  ];
  if (runningOther) {
    warnings.push(
      `this deploys the project ${model.name} with its data; ` +
        `the project ${runningOther.invocation.project} from the same folder stays as it is`,
    );
  }
  return [...new Set(warnings)].map((warning) => `app: ${warning}`);
}

const usesFolder = ({ invocation }: Original, folder: string) =>
  invocation.files.some((file) => isWithin(file, folder));

/** Compose keeps a container that has not changed, so the containers of one project can have different options. */
function readStartedModels(originals: Original[], folder: string): Compared[] {
  const models = new Map<string, ComposeModel | undefined>();
  return originals.map((original) => {
    const options = listOptions(original.invocation, folder);
    const key = options.join("\0");
    const hasFiles = original.invocation.files.length > 0;
    if (hasFiles && !models.has(key)) models.set(key, readWithOptions(options, folder));
    return { ...original, started: models.get(key) };
  });
}

async function refuseChanges(originals: Compared[], deployment: FirstDeployment): Promise<void> {
  const { file, model } = deployment;
  const changes = new Map<string, string>();
  /** The newest container that differs because of its options. */
  let withOptions: Compared | undefined;
  for (const original of originals) {
    const { id, service, started } = original;
    if (!model.services[service]) {
      if (!isLeftOut(original, originals, model)) continue;
      changes.set(service, "the service is missing");
      withOptions ??= original;
      continue;
    }
    const keys = started?.services[service] ? compareModels(started, model, service) : [];
    if (keys.length > 0) withOptions ??= original;
    const container = await connectDocker().getContainer(id).inspect().catch(ignoreNotFound);
    if (container) keys.push(...compareContainer(container, model, service));
    if (keys.length > 0) changes.set(service, [...new Set(keys)].join(", "));
  }
  if (changes.size === 0) return;

  const { invocation } = withOptions ?? originals.find(({ service }) => changes.has(service))!;
  const files = listReadFiles(file).map((path) => relative(file.folder, path));
  const lines = [
    `app: the containers of the project ${model.name} differ from ${formatList(files)}:`,
    ...[...changes].map(([service, keys]) => `  ${service}: ${keys}`).sort(),
    "They were started with:",
    `  ${formatInvocation(invocation, file.folder)}`,
    ...explainWayOut(withOptions?.invocation, deployment),
  ];
  throw new Error(lines.join("\n"));
}

/** Whether a service that the model lacks is a part of the site, and neither a leftover nor from a separate file. */
function isLeftOut(
  { isRunning, service, started }: Compared,
  all: Compared[],
  model: ComposeModel,
) {
  if (!started?.services[service]) return false;
  if (!isRunning && all.some((other) => other.isRunning)) return false;
  const isDeclared = (name: string) => name in model.services;
  const sharesServices = Object.keys(started.services).some(isDeclared);
  return sharesServices || !all.some((other) => isDeclared(other.service));
}

/** @param invocation undefined if the options do not explain the difference */
function explainWayOut(invocation: Invocation | undefined, deployment: FirstDeployment): string[] {
  const { file, model, settings } = deployment;
  const envPath = resolve(file.folder, ".env");
  if (settings?.appProject) {
    return [
      "appProject creates a copy with its own data. For such a copy, choose an unused name.",
      `To take over this project with its data, set COMPOSE_PROJECT_NAME=${model.name} in ${envPath}, and run:`,
      `  ${formatUnset("appProject")}`,
    ];
  }
  const remedy = invocation ? explainRemedy(invocation, deployment) : [];
  if (remedy.length > 0) return remedy;
  return [
    `If you start them with variables in the shell, set these variables in ${envPath}.`,
    "If you have edited the files since, undo the edit until the site has switched, or apply it with your usual Compose command.",
  ];
}

function explainRemedy(invocation: Invocation, { file, model, settings }: FirstDeployment) {
  const current = { folder: file.folder, files: listReadFiles(file), project: model.name };
  return formatRemedy(planRemedy(invocation, current), settings?.app);
}

/** @param app the setting; undefined in `init` */
function formatRemedy(remedy: Remedy | undefined, app?: string): string[] {
  if (!remedy) return [];
  if (app === undefined) return remedy.lines;
  const lines = [...remedy.lines];
  if (resolve(app) !== remedy.file) {
    lines.push("Then run:", `  ${formatSet("app", quoteForShell(relative("", remedy.file)))}`);
  }
  return [...lines, "Check that httpPort and publishAddress match the port that the site has now."];
}

function explainOtherProject({ invocation, service }: Original, deployment: FirstDeployment) {
  const { file, model } = deployment;
  const option = file.file ? ` -f ${quoteForShell(file.file)}` : "";
  return [
    `app: ${service} belongs to the project ${invocation.project}, but would be deployed as the project ${model.name}, with other volumes.`,
    "It was started with:",
    `  ${formatInvocation(invocation, file.folder)}`,
    ...explainRemedy(invocation, deployment),
    `Only if ${invocation.project} is another site, create the containers of ${model.name} instead:`,
    `  (cd ${quoteForShell(file.folder)} && docker compose${option} create)`,
  ].join("\n");
}

const listUnreadWarnings = (originals: Compared[], folder: string): string[] =>
  originals
    .filter(({ started }) => !started)
    .map(
      ({ invocation }) =>
        `the files of \`${formatInvocation(invocation, folder)}\` cannot be read here, so they were not compared; ` +
        "only the variables, mounts and images of its containers were",
    );

/** `--profile` and `--scale` leave no label. */
function listCountWarnings(originals: Compared[], deployment: FirstDeployment): string[] {
  const { model, settings, webServices } = deployment;
  const running = originals.filter(({ isRunning }) => isRunning).map(({ service }) => service);
  const warnings: string[] = [];
  for (const name of new Set(running)) {
    if (!model.services[name]) {
      warnings.push(
        `${name} is not among the deployed services, so it keeps running without updates; ` +
          "if it has a profile, set COMPOSE_PROFILES in .env",
      );
      continue;
    }
    const isWeb = webServices.includes(name);
    const count = running.filter((other) => other === name).length;
    const declared =
      isWeb && settings ? settings.nodeCount : (countReplicas(model.services[name]) ?? 1);
    if (count <= declared) continue;
    const key = isWeb ? "nodeCount" : "deploy.replicas in the compose file";
    warnings.push(
      `${name} runs ${count} containers, but will have ${declared}; to keep them, set ${key}`,
    );
  }
  for (const name of Object.keys(model.services)) {
    const isNew = originals.every(({ started }) => started && !started.services[name]);
    if (originals.length > 0 && isNew) {
      warnings.push(
        `${name} will be started too, although it is not in the files with which the project was started`,
      );
    }
  }
  return warnings;
}

/**
 * The check for a folder in which no compose file could be found or read.
 *
 * @param files the files that Compose reads there without options
 * @param app the setting; undefined in `init`
 * @throws Error with the remedy, if Compose runs an application from the folder in another way
 */
export async function refuseUnreadProject(folder: string, files: string[], app?: string) {
  const { originals } = await listOriginals(folder);
  const candidates = originals.filter(
    (original) =>
      usesFolder(original, folder) && !isAuxiliary(original.service, { image: original.image }),
  );
  const original = candidates.find(({ isRunning }) => isRunning) ?? candidates[0];
  const remedy = original && planRemedy(original.invocation, { folder, files });
  if (!remedy) return;
  const lines = [
    `app: ${original.service} of the project ${original.invocation.project} uses files that would not be read. It was started with:`,
    `  ${formatInvocation(original.invocation, folder)}`,
    ...formatRemedy(remedy, app),
  ];
  throw new Error(lines.join("\n"));
}
