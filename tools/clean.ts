import { rmSync } from "node:fs";
import type Docker from "dockerode";
import { listContainers } from "../hosting/compose/containers";
import { imageProjectOf } from "../hosting/compose/volumeRecord";
import { imageOf, listExternalVolumes } from "../hosting/compose/model";
import { readLocalImageId } from "../hosting/compose/outdated";
import { readCompose } from "../hosting/compose/read";
import { runCompose } from "../hosting/compose/run";
import { listProjectVolumes, returnVolumes } from "../hosting/compose/anonymousVolumes";
import { connectDocker, ignoreNotFound } from "../lib/engine/connect";
import { removeUnlessInUse, stopAndRemoveMatching, type Removal } from "../lib/engine/remove";
import { certificateVolume } from "../lib/settings/certificate";
import {
  SHARED_PROXY_LABEL,
  LAB_LABEL,
  ROLE_LABEL,
  STACK_LABEL,
  toLabelMap,
} from "../lib/engine/labels";
import { heldTagOf } from "../lib/engine/imageStore";
import { removeImage } from "../lib/engine/removeImage";
import type { HostingState } from "../hosting/state";
import { BALANCER_NAME, imageNames, parseImageName } from "../lib/plan/topology";
import { isKeptLine } from "../resources/keptVolumes";
import { command, confirm, PROGRAM, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { repair } from "./repair";
import { listMarks } from "../rollout/imageMarks";
import { createStepReporter } from "./stack/events";
import { findComposeFileOf } from "./stack/kind";
import { refuseUnrecordedSite } from "./stack/lostState";
import { formatResources, isForeign, isUserVolume } from "./stack/ownership";
import type { Stack } from "./stack/stack";
import { writeStackConfig } from "./stack/stackConfig";
import { rejectedLogOf } from "../rollout/resources/rejectedLog";
import { unreleasedTagOf } from "../hosting/resources/servingTags";
import { listRecordedTags } from "../rollout/resources/release";

type Print = (line: string) => void;

/**
 * @param flags the options that remove more, such as `--volumes`
 * @param retryCommand the command that continues after an interruption
 * @param print receives one line for each thing that is removed or kept
 */
export async function clean(
  stack: Stack,
  flags: string,
  retryCommand: string,
  print: Print,
): Promise<void> {
  await repair(stack);
  const state = await stack.readState();
  const { composeProject, ids, images, labId, namePrefix, services } = state;
  const runsImage = namePrefix !== undefined && stack.readSetting("app") !== "";
  const project = composeProject ?? (runsImage ? imageProjectOf(namePrefix) : "");
  const removesData = flags.includes("--volumes");
  const findData = async () =>
    removesData && project ? listProjectVolumes(project, state.externalVolumes) : [];
  const knownData = await findData();
  if (project && services && !removesData) {
    await returnVolumes(project, services.web, "s1");
    for (const name of services.others ?? []) await returnVolumes(project, name, `${name}.1`);
  }
  const docker = connectDocker();
  const filters = { label: [`${LAB_LABEL}=${labId}`] };
  const logs = (await docker.listVolumes({ filters })).Volumes.map(({ Name }) => Name);
  const certificates = flags.includes("--certificates")
    ? await listCertificates(docker, stack, state)
    : [];
  // The last resource of an update removes unrecorded containers, but the first update may have stopped before it.
  if (labId && !ids.has("handMade")) await removeUnrecorded(docker, filters, ids);
  // Hides the hints on how to remove kept volumes if this command removes them anyway.
  const removedLater = [...logs, ...certificates, ...knownData];
  const printStep = (line: string) => {
    if (!removedLater.some((name) => isKeptLine(line) && line.includes(name))) print(line);
  };
  await stack.destroy({ onEvent: createStepReporter(printStep) }).catch((error: Error) => {
    const advice = "The site is not removed completely. To continue, run";
    throw new Error(`${error.message}\n${advice}: ${retryCommand}`, { cause: error });
  });
  // Destroying a site that an older version deployed records its anonymous volumes, so the list can have grown.
  const data = [...new Set([...knownData, ...(await findData())])];
  const remaining = data.length > 0 ? await listContainers(project) : [];
  if (remaining.length > 0 && remaining.every(({ State }) => State !== "running"))
    await runCompose({ project, folder: "/" }, "down");
  if (labId) rmSync(rejectedLogOf(labId), { force: true });
  // The pinned version is among the images that are removed next.
  if (stack.readSetting("rollback")) writeStackConfig(stack.name, "rollback", undefined);
  const { base, ha } = imageNames({ namePrefix: "", stack: stack.name });
  // After a rollback, only the release resource records the application's images.
  const versions = [...(await listVersionTags(state)), ...(await listRolledBackImages(state))];
  const unreleased = state.services ? images.map(unreleasedTagOf) : [];
  const held = state.namePrefix === undefined ? [] : [heldTagOf(state.namePrefix + BALANCER_NAME)];
  let isShared = false;
  for (const tag of [...versions, ...unreleased, ...held, ...images]) {
    // The balancer of another checkout runs from these images. That checkout also needs the base image, which is last.
    if (isShared && tag.endsWith(base)) continue;
    const removal = await removeImage(tag);
    reportRemoval(removal, `image ${tag}`, print);
    if (removal === "in use" && tag.endsWith(ha)) isShared = true;
  }
  const volumesByContents = {
    // Removed only on request: certificate authorities have weekly rate limits, and the volume holds the ACME accounts.
    "the certificates and their private keys": certificates,
    "the collected logs": logs,
    "the data": data,
  };
  for (const [contents, names] of Object.entries(volumesByContents)) {
    for (const name of names) {
      const removal = await removeUnlessInUse(docker.getVolume(name));
      reportRemoval(removal, `${contents} in volume ${name}`, print);
    }
  }
  if (removesData && !project) await warnAboutKeptData(stack);
}

/**
 * After `destroy` or `clean`, only a setting links the stack to a project's data, which is too weak a reason to delete
 * it.
 */
async function warnAboutKeptData(stack: Stack): Promise<void> {
  const file = findComposeFileOf(stack.name);
  const model = file && readCompose(file, stack.readSetting("appProject")).model;
  const project = model?.name ?? imageProjectOf(stack.readSetting("namePrefix"));
  const names = await listProjectVolumes(project, model && listExternalVolumes(model));
  if (names.length === 0) return;
  const removal = `docker volume rm ${names.join(" ")}`;
  console.log(
    model
      ? `Kept the data of the project ${project}, because stack ${stack.name} does not run it. To take the project down, whoever runs it, and remove the data permanently, run:\n` +
          `  docker compose --project-name ${project} down && ${removal}`
      : `Kept the data of an application, because stack ${stack.name} does not run it. To remove the data permanently, run:\n  ${removal}`,
  );
}

/**
 * The balancer's certificate volume. `pulumi destroy` drops it from the state, so it is also found by the stack label.
 */
async function listCertificates(docker: Docker, stack: Stack, { labels, mounts }: HostingState) {
  const isBalancer = (name: string) => toLabelMap(labels.get(name))[ROLE_LABEL] === "balancer";
  const mounted = [...mounts]
    .filter(([name]) => isBalancer(name))
    .flatMap(([, containerMounts]) => containerMounts.flatMap(({ source }) => source ?? []))
    .filter((source) => source.endsWith(certificateVolume("")));
  const name = certificateVolume(stack.readSetting("namePrefix"));
  const volume = await docker.getVolume(name).inspect().catch(ignoreNotFound);
  const creator = volume?.Labels?.[STACK_LABEL];
  if (!creator || mounted.includes(name)) return mounted;
  if (creator === stack.name) return [...mounted, name];
  console.log(
    `Kept the certificates in volume ${name}, because stack ${creator} has created it. ` +
      `If that is an earlier name of this stack, remove them with: docker volume rm ${name}`,
  );
  return mounted;
}

/** @throws if the user has added resources to the program that `pulumi destroy` would delete with the site */
async function refuseUserResources(stack: Stack): Promise<void> {
  const resources = await stack.readResources();
  const others = resources.filter((resource) => isForeign(resource) || isUserVolume(resource));
  if (others.length === 0) return;
  const excluded = others.map(({ urn }) => `--exclude '${urn}'`).join(" ");
  throw new Error(
    `stack ${stack.name} also has ${formatResources(others)}, which clean would delete with the site, so nothing was changed. ` +
      `To delete everything else, run: npx pulumi destroy --stack ${stack.name} ${excluded}`,
  );
}

/** The tags of the application's versions, and the tags with which `update` marks images. */
async function listVersionTags({ release }: HostingState): Promise<string[]> {
  if (!release?.__imageName) return [];
  const { __imageName: name } = release;
  // Uses the deployed name, because an undeployed prefix in the settings may belong to another site.
  return [name, ...listRecordedTags(release), ...(await listMarks(parseImageName(name)))];
}

/** The names that Compose has given the images which the site has built, and which a rollback has taken out of the state. */
async function listRolledBackImages({
  images,
  release,
  services,
}: HostingState): Promise<string[]> {
  if (!services) return [];
  const names: string[] = [];
  for (const service of [services.web, ...(services.others ?? [])]) {
    const name = imageOf({ name: services.project }, service, services.services[service]);
    const id = await readLocalImageId(name);
    if (id && release?.__images?.includes(id) && !images.includes(name)) names.push(name);
  }
  return names;
}

async function removeUnrecorded(
  docker: Docker,
  filters: { label: string[] },
  ids: Set<string>,
): Promise<void> {
  await stopAndRemoveMatching(filters);
  const networks = await docker.listNetworks({ filters });
  // The shared proxy is attached to the networks of several sites, so it is disconnected instead of removed.
  const sharedProxies = { all: true, filters: { label: [SHARED_PROXY_LABEL] } };
  for (const { Id: Container, NetworkSettings } of await docker.listContainers(sharedProxies)) {
    const joined = networks.filter(({ Name }) => Name in NetworkSettings.Networks);
    for (const { Id } of joined) await docker.getNetwork(Id).disconnect({ Container });
  }
  for (const { Id } of networks) if (!ids.has(Id)) await docker.getNetwork(Id).remove();
}

function reportRemoval(removal: Removal, description: string, print: Print): void {
  if (removal === "removed") print(`Removed ${description}.`);
  if (removal === "in use") print(`Kept ${description}, because a container uses it.`);
}

/** Pulumi would take the site down first, and then fail in every attempt. */
async function refuseProtected(stack: Stack): Promise<void> {
  const kept = (await stack.readResources()).filter(({ protect }) => protect);
  if (kept.length === 0) return;
  throw new Error(
    `the program protects ${formatResources(kept)}, so nothing was changed; \`pulumi state unprotect\` lifts that. ` +
      `To delete everything else, run: npx pulumi destroy --stack ${stack.name} --exclude-protected`,
  );
}

export default command({
  about: "Removes the site, its images, all rollback versions and collected logs.",
  details:
    "Also removes manually added nodes. Asks for confirmation; without a terminal, it needs --yes.",
  supports: {
    ...EVERY_KIND,
    program: { instead: "To remove one site, delete it from the program, then run: npx pulumi up" },
  },
  touches: ["site", "volumes", "settings", "state"],
  options: {
    yes: { about: "skips the confirmation" },
    certificates: { about: "also removes the certificates for `domain` and their private keys" },
    volumes: { about: "also permanently removes the data of your application" },
    stack: STACK,
  },
  async run({ certificates, volumes, yes }, _operands, { chooser }) {
    const stack = await chooser.choose();
    await refuseUserResources(stack);
    if (!(await stack.readState()).labId) await refuseUnrecordedSite(stack.name);
    await refuseProtected(stack);
    const flags = `${certificates ? " --certificates" : ""}${volumes ? " --volumes" : ""}`;
    const retryCommand = `${PROGRAM} clean --yes${flags} --stack ${stack.name}`;
    const keys = certificates ? ", certificates" : "";
    const data = volumes ? ", AND THE DATA IN ITS VOLUMES" : "";
    const question = `Take the site of stack ${stack.name} down, with its images, all rollback versions${keys} and collected logs${data}?`;
    if (!yes && !process.stdin.isTTY) {
      throw new Error(
        `${question}\nThere is no terminal to ask in. To confirm, run: ${retryCommand}`,
      );
    }
    if (!yes) {
      if (!(await confirm(question))) return;
      // An update can have run while the question was open.
      stack.discardState();
    }
    await clean(stack, flags, retryCommand, console.log);
  },
});
