/**
 * The first deployment must not change a service that Docker Compose already runs. Without this check, a site that was
 * started with options such as `-f` would get the default files, which often have development settings and other volumes.
 */
import { relative, resolve } from "node:path";
import type { DeclaredLab } from "../../lib/checks/host";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { formatUnset } from "../../lib/settings/hints";
import { formatList } from "../../lib/text/formatList";
import { listContexts } from "../compose/buildContexts";
import { countReplicas, type ComposeModel } from "../compose/model";
import { findComposeFile, listReadFiles, readCompose } from "../compose/read";
import { compareContainer, compareModels, listChangedWithDollar } from "../migration/differences";
import { formatInvocation } from "../migration/invocation";
import {
  listOriginals,
  readStartedModels,
  type FirstDeployment,
  type Original,
} from "../migration/originals";
import { explainChangedValues, explainRemedy } from "../migration/remedy";
import { isWithin } from "./mountedFiles";
import { checkOtherProjects } from "./otherProjects";

export function readFirstDeployment({ config, topology }: DeclaredLab): FirstDeployment {
  const { model: planned, service } = topology.app.compose!;
  const file = findComposeFile(config.app)!;
  // The planned model lacks a replaced proxy. For a copy, only that model has the volumes that would be mounted.
  const model = config.appProject ? planned : readCompose(file, planned.name).model;
  return { file, model, webServices: [service], settings: config };
}

/**
 * @returns warnings
 * @throws Error with the services that would change, and the remedy
 */
export async function checkOriginals(deployment: FirstDeployment): Promise<string[]> {
  const { file, model, settings } = deployment;
  const { deployedProjects, originals, own } = await readOriginals(deployment);
  // A copy is meant to run beside the original project.
  const warnings = settings?.appProject
    ? []
    : checkOtherProjects(originals, deployment, deployedProjects.includes(model.name));
  await refuseChanges(own, deployment);
  warnings.push(...listUnreadWarnings(own, file.folder), ...listCountWarnings(own, deployment));
  return [...new Set(warnings)].map((warning) => `app: ${warning}`);
}

/** The keys for which {@link checkOriginals} would refuse the deployment, by service. */
export async function compareOriginals(
  deployment: FirstDeployment,
): Promise<Map<string, string[]>> {
  const { own } = await readOriginals(deployment);
  return (await findChanges(own, deployment)).changes;
}

/** `own` has the original containers of the deployed project. */
async function readOriginals({ file, model, settings }: FirstDeployment) {
  const site = settings && { namePrefix: settings.namePrefix, project: model.name };
  const { deployedProjects, originals } = await listOriginals(file.folder, site);
  const own = readStartedModels(
    originals.filter(({ invocation }) => invocation.project === model.name),
    file.folder,
  );
  return { deployedProjects, originals, own };
}

async function findChanges(all: Original[], deployment: FirstDeployment) {
  const { model } = deployment;
  const originals = all.filter(
    (original) => original.service in model.services || isLeftOut(original, all, model),
  );
  const changes = new Map<string, string[]>();
  const withDollar: string[] = [];
  for (const original of originals) {
    const { id, service } = original;
    const keys = compareOptions(original, service, deployment);
    const container = await connectDocker().getContainer(id).inspect().catch(ignoreNotFound);
    if (container && service in model.services) {
      keys.push(...compareContainer(container, model, service));
      withDollar.push(...listChangedWithDollar(container, model.services[service]));
    }
    if (keys.length > 0) changes.set(service, [...new Set(keys)]);
  }
  return { changes, originals, withDollar };
}

async function refuseChanges(all: Original[], deployment: FirstDeployment): Promise<void> {
  const { file, model } = deployment;
  const { changes, originals, withDollar } = await findChanges(all, deployment);
  if (changes.size === 0) return;

  // Older containers can have the options of an earlier command.
  const [latest] = originals;
  const files = listReadFiles(file).map((path) => relative(file.folder, path));
  const lines = [
    `app: the containers of the project ${model.name} differ from ${formatList(files)}:`,
    ...[...changes].map(([service, keys]) => `  ${service}: ${keys.join(", ")}`).sort(),
    "The project was last started with:",
    `  ${formatInvocation(latest.invocation, file.folder)}`,
    ...explainWayOut(latest, [...changes.keys()], [...new Set(withDollar)], deployment),
  ];
  throw new Error(lines.join("\n"));
}

/** What differs in a service if the files are read with the options of this container. */
function compareOptions(
  { invocation, started }: Original,
  service: string,
  { file, model }: FirstDeployment,
): string[] {
  if (!started?.services[service]) return [];
  if (!model.services[service]) return ["the service is missing"];
  return compareModels(
    { model: started, folder: invocation.folder },
    { model, folder: file.folder },
    service,
  );
}

/** Whether a service that the model lacks is a part of the site, and neither a leftover nor from a separate file. */
function isLeftOut(
  { isRunning, service, started }: Original,
  all: Original[],
  model: ComposeModel,
) {
  if (!started?.services[service]) return false;
  if (!isRunning && all.some((other) => other.isRunning)) return false;
  const isDeclared = (name: string) => name in model.services;
  const sharesServices = Object.keys(started.services).some(isDeclared);
  return sharesServices || !all.some((other) => isDeclared(other.service));
}

function explainWayOut(
  latest: Original,
  changed: string[],
  withDollar: string[],
  deployment: FirstDeployment,
): string[] {
  const { file, model, settings } = deployment;
  const { folder } = file;
  const envPath = resolve(folder, ".env");
  if (settings?.appProject) {
    return [
      "appProject creates a copy with its own data. For such a copy, choose an unused name.",
      `To take over this project with its data, set COMPOSE_PROJECT_NAME=${model.name} in ${envPath}, and run:`,
      `  ${formatUnset("appProject")}`,
    ];
  }
  if (!changed.some((service) => compareOptions(latest, service, deployment).length > 0)) {
    return explainChangedValues(folder, withDollar, listContexts({ compose: { model } }));
  }
  if (!latest.invocation.files.some((path) => isWithin(path, folder))) {
    return [
      `If that is this site, run init in ${latest.invocation.folder}.`,
      `If it is another site, set COMPOSE_PROJECT_NAME to an unused name in ${envPath}.`,
    ];
  }
  const current = { folder, files: listReadFiles(file), project: model.name };
  return explainRemedy(latest, current, settings?.app);
}

const listUnreadWarnings = (originals: Original[], folder: string): string[] =>
  originals
    .filter(({ started }) => !started)
    .map(
      ({ invocation }) =>
        `the files of \`${formatInvocation(invocation, folder)}\` cannot be read here, so they were not compared; ` +
        "only the variables, mounts and images of its containers were",
    );

/** `--profile` and `--scale` leave no label. */
function listCountWarnings(originals: Original[], deployment: FirstDeployment): string[] {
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
