import { resolve } from "node:path";
import type Docker from "dockerode";
import { listExternal } from "../hosting/compose/model";
import { findComposeFile, readCompose } from "../hosting/compose/read";
import { runCompose } from "../hosting/compose/run";
import { listContainers } from "../hosting/compose/stopped";
import { listData, returnVolumes } from "../hosting/compose/anonymousVolumes";
import { connectDocker } from "../lib/engine/connect";
import { endListed } from "../lib/engine/remove";
import { certificateVolume } from "../lib/settings/certificate";
import {
  ENTRANCE_LABEL,
  LAB_LABEL,
  ROLE_LABEL,
  STACK_LABEL,
  toLabelMap,
} from "../lib/engine/labels";
import type { HostingState } from "../hosting/state";
import { imageNames } from "../lib/plan/topology";
import { command, confirm, PROGRAM, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { repair } from "./repair";
import { project as projectFolder } from "./setup/paths";
import { listMarks } from "./site/imageMarks";
import { formatResources, isForeign, isUserVolume } from "./stack/ownership";
import { chooseStack } from "./stack/stack";
import { readConfig, writeConfig } from "./stack/stackConfig";
import { readResources, readState } from "./stack/state";
import { destroy } from "./stack/update";
import { listRecordedTags } from "../rollout/release";

type Print = (line: string) => void;

/**
 * @param more options that remove more, such as `--volumes`
 * @param way the command that continues after an interruption
 * @param print gets a line for each thing that is removed or kept
 */
export async function clean(stack: string, more: string, way: string, print: Print): Promise<void> {
  await repair(stack, false, print);
  const state = await readState(stack);
  const { composeProject: project, ids, images, labId, services } = state;
  const hasData = more.includes("--volumes");
  const findData = async () => (hasData && project ? listData(project, state.externalVolumes) : []);
  const knownData = await findData();
  if (project && services && !hasData) {
    await returnVolumes(project, services.web, "s1");
    for (const name of services.others ?? []) await returnVolumes(project, name, `${name}.1`);
  }
  const docker = connectDocker();
  const filters = { label: [`${LAB_LABEL}=${labId}`] };
  const logs = (await docker.listVolumes({ filters })).Volumes.map(({ Name }) => Name);
  const keys = more.includes("--certificates") ? await listCertificates(docker, stack, state) : [];
  // The last resource of each update removes what the state does not have. The first update can have ended before it.
  if (labId && !ids.has("handMade")) await removeUnrecorded(docker, filters, ids);
  // The steps say how to remove what this command removes next.
  const next = [...logs, ...keys, ...knownData];
  const say = (line: string) => {
    if (!next.some((name) => line.startsWith("kept ") && line.includes(name))) print(line);
  };
  await destroy(stack, say).catch((error: Error) => {
    const advice = "The site is not removed completely. To continue, run";
    throw new Error(`${error.message}\n${advice}: ${way}`, { cause: error });
  });
  // The removal of a site of an earlier version records its anonymous volumes.
  const data = [...new Set([...knownData, ...(await findData())])];
  const left = data.length > 0 ? await listContainers(project!) : [];
  if (left.length > 0 && left.every(({ State }) => State !== "running"))
    await runCompose({ project: project!, folder: "/" }, "down");
  // The version is among the images that go now.
  if (readConfig(stack, "rollback")) writeConfig(stack, "rollback", undefined);
  const { base, ha } = imageNames({ namePrefix: "", stack });
  // After a rollback, only the release has the images of the application.
  const versions = await listVersionTags(stack, state);
  let isShared = false;
  for (const tag of [...versions, ...images]) {
    // Another checkout with the same images has its balancer from them. It needs the base image too, which is the last one.
    if (isShared && tag.endsWith(base)) continue;
    const isGone = await remove(docker.getImage(tag), `image ${tag}`, print);
    isShared ||= !isGone && tag.endsWith(ha);
  }
  for (const [what, names] of Object.entries({
    // An authority gives only some new ones in a week. The volume also has the accounts at the authorities.
    "the certificates and their private keys": keys,
    "the collected logs": logs,
    "the data": data,
  })) {
    for (const name of names) {
      await remove(docker.getVolume(name), `${what} in volume ${name}`, print);
    }
  }
  if (hasData && !project) await mentionKeptData(stack);
}

/** After `destroy` or `clean`, only a setting connects the stack with a project's data. That is too little to delete it. */
async function mentionKeptData(stack: string): Promise<void> {
  const read = (key: string) => (readConfig(stack, key) ?? "") as string;
  const file = read("app") !== "" && findComposeFile(resolve(projectFolder, read("app")));
  if (!file) return;
  const { model } = readCompose(file, read("appProject"));
  const names = await listData(model.name, listExternal(model));
  if (names.length === 0) return;
  console.log(
    `Kept the data of the project ${model.name}, because stack ${stack} does not run it. To remove the data for ever, run:\n` +
      `  docker compose --project-name ${model.name} down && docker volume rm ${names.join(" ")}`,
  );
}

/** The volume that the balancer mounts. The state forgets it in `pulumi destroy`, so the label of the stack counts too. */
async function listCertificates(docker: Docker, stack: string, { labels, mounts }: HostingState) {
  const isBalancer = (name: string) => toLabelMap(labels.get(name))[ROLE_LABEL] === "balancer";
  const mounted = [...mounts]
    .filter(([name]) => isBalancer(name))
    .flatMap(([, own]) => own.flatMap(({ source }) => source ?? []))
    .filter((source) => source.endsWith(certificateVolume("")));
  const namePrefix = (readConfig(stack, "namePrefix") ?? "") as string;
  const { Volumes } = await docker.listVolumes({ filters: { label: [`${STACK_LABEL}=${stack}`] } });
  const labelled = Volumes.map(({ Name }) => Name).filter(
    (name) => name === certificateVolume(namePrefix),
  );
  return [...new Set([...mounted, ...labelled])];
}

/** @throws if the user has added resources to the program that `pulumi destroy` would delete with the site */
async function refuseOthers(stack: string): Promise<void> {
  const resources = await readResources(stack);
  const others = resources.filter((resource) => isForeign(resource) || isUserVolume(resource));
  if (others.length === 0) return;
  const excluded = others.map(({ urn }) => `--exclude '${urn}'`).join(" ");
  throw new Error(
    `stack ${stack} also has ${formatResources(others)}, which clean would delete with the site, so nothing was changed. ` +
      `To delete everything else, run: npx pulumi destroy --stack ${stack} ${excluded}`,
  );
}

/** The tags of the application's versions, and those with which `update` marks images. */
async function listVersionTags(stack: string, { release }: HostingState): Promise<string[]> {
  if (!release?.__imageName) return [];
  const { __imageName: name } = release;
  // A prefix in the settings that is not deployed can be that of another site.
  const namePrefix = name.slice(0, -imageNames({ namePrefix: "", stack }).webapp.length);
  return [name, ...listRecordedTags(release), ...(await listMarks({ namePrefix, stack }))];
}

async function removeUnrecorded(
  docker: Docker,
  filters: { label: string[] },
  ids: Set<string>,
): Promise<void> {
  await endListed(filters);
  const networks = await docker.listNetworks({ filters });
  // It is in the networks of several sites.
  const shared = { all: true, filters: { label: [ENTRANCE_LABEL] } };
  for (const { Id: Container, NetworkSettings } of await docker.listContainers(shared)) {
    const joined = networks.filter(({ Name }) => Name in NetworkSettings.Networks);
    for (const { Id } of joined) await docker.getNetwork(Id).disconnect({ Container });
  }
  for (const { Id } of networks) if (!ids.has(Id)) await docker.getNetwork(Id).remove();
}

/** @returns false if a container uses it */
async function remove(
  thing: Docker.Image | Docker.Volume,
  what: string,
  print: Print,
): Promise<boolean> {
  try {
    await thing.remove();
    print(`Removed ${what}.`);
  } catch (error) {
    const { statusCode } = error as { statusCode?: number };
    if (statusCode === 409) print(`Kept ${what}, because a container uses it.`);
    else if (statusCode !== 404) throw error;
    return statusCode !== 409;
  }
  return true;
}

export default command({
  about: "Removes the site, its images and collected logs.",
  details:
    "Also removes the nodes added by hand. It asks first; without a terminal, it needs --yes.",
  supports: {
    ...EVERY_KIND,
    program: { instead: "To remove one site, delete it from the program, then run: npx pulumi up" },
  },
  touches: ["site", "volumes", "settings", "state"],
  options: {
    yes: { about: "does not ask" },
    certificates: { about: "also removes the certificates for `domain` and their private keys" },
    volumes: { about: "also removes the data of a compose file's services for ever" },
    stack: STACK,
  },
  async run({ certificates, volumes, yes, stack: asked }) {
    const stack = chooseStack(asked);
    await refuseOthers(stack);
    const more = `${certificates ? " --certificates" : ""}${volumes ? " --volumes" : ""}`;
    const way = `${PROGRAM} clean --yes${more} --stack ${stack}`;
    const keys = certificates ? ", certificates" : "";
    const data = volumes ? ", AND THE DATA IN ITS VOLUMES" : "";
    const question = `Take the site of stack ${stack} down, with its images${keys} and collected logs${data}?`;
    if (!yes && !process.stdin.isTTY) {
      throw new Error(`${question}\nNobody can answer here. If you want this, run: ${way}`);
    }
    if (yes || (await confirm(question))) await clean(stack, more, way, console.log);
  },
});
