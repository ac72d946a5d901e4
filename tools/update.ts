import { listReadyMade, readId, readIds } from "../lib/compose/outdated";
import { pullAgain } from "../lib/engine/baseImages";
import { runDocker } from "../lib/engine/dockerCli";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { repair } from "./repair";
import { chooseStack } from "./stack/stack";
import { readConfig } from "./stack/stackConfig";
import { readState } from "./stack/state";
import { update } from "./stack/update";

/** The second name of an image that an update has refused. */
const nameRefused = (image: string) => `${image.replace(/:[^/:]*$/, "")}:refused`;

async function updateImages(stack: string): Promise<void> {
  const site = readConfig(stack, "rollback") ? undefined : (await readState(stack)).services;
  const images = site ? listReadyMade({ ...site, name: site.project }) : {};
  const before = await readIds(Object.values(images));
  const newer = new Set<string>();
  const unchecked = new Set<string>();
  for (const [name, image] of Object.entries(images)) {
    const { platform, pull_policy: policy } = site!.services[name];
    if (policy === "never") continue;
    const warn = (message: string) => {
      console.warn(message);
      unchecked.add(image);
    };
    await pullAgain([image], { platform, warn });
    const id = await readId(image);
    const isRefused = id && id === (await readId(nameRefused(image)));
    if (isRefused) await runDocker(["tag", before[image]!, image]);
    else if (id !== before[image]) newer.add(image);
  }
  try {
    await update(stack, (it) => void (/^(restarts|started) /.test(it) && console.log(it)));
  } catch (error) {
    const other = /currently (locked|in progress)|^interrupted$/;
    const [reason] = other.exec((error as Error).message) ?? [];
    // Other services, such as a database, can already run their new images.
    const ofNodes = [site?.web, ...(site?.others ?? [])].map((name) => images[name!]);
    for (const image of ofNodes.filter((it) => newer.has(it))) {
      if (!reason) await runDocker(["tag", image, nameRefused(image)]);
      await runDocker(["tag", before[image]!, image]);
    }
    if (!reason || reason === "interrupted") throw error;
    // This removes the lock if its update was interrupted.
    return repair(stack).catch(({ message }: Error) => console.log(message));
  }
  if (newer.size > 0) console.log(`Updated to the new ${[...newer].join(", ")}`);
  // Only the exit code tells the owner of a timer that security updates do not arrive.
  if (unchecked.size > 0) {
    throw new Error(
      `could not look for a newer ${[...unchecked].join(", ")}; the reason is above. For an image that you build or import ` +
        "yourself, give its service `pull_policy: never` in the compose file. For one from a registry, try: docker compose pull",
    );
  }
  if (newer.size === 0) console.log("No newer images");
}

export default command({
  about: "Gets newer images for the compose file, and restarts nodes that hang.",
  details: "For a timer. If nodes do not serve with a new image, the present version stays.",
  supports: EVERY_KIND,
  touches: ["site", "state"],
  options: { stack: STACK },
  run: ({ stack }) => updateImages(chooseStack(stack)),
});
