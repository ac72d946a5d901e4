import { join } from "node:path";
import { contextOf, prepareBuildContexts } from "../../images/buildContexts";
import { readPlatform } from "../../lib/engine/connect";
import { reportedElsewhere } from "../../lib/engine/errors";
import { imageNames } from "../../lib/plan/topology";
import { buildImage } from "../../lib/engine/build";
import { readSetting } from "../stack/stackConfig";
import { progress } from "./progress";

/**
 * Builds the images that every site needs, while the Pulumi CLI is downloaded or compiled. The first update then finds
 * their layers in the build cache. Errors are ignored here, because that update reports them.
 */
export const prebuildImages = (stack: string): Promise<void> =>
  progress.during("Images", "build", () => buildAll(stack)).catch(reportedElsewhere);

async function buildAll(stack: string): Promise<void> {
  prepareBuildContexts();
  const namePrefix = readSetting(stack, "namePrefix");
  const names = imageNames({ namePrefix, stack });
  const platform = await readPlatform();
  const build = (image: "base" | "ha", args: Record<string, string>) => {
    const folder = contextOf(image);
    const files = { folder, dockerfile: join(folder, "Dockerfile") };
    return buildImage(files, { name: names[image], platform, args }, (step) => progress.show(step));
  };
  const id = await build("base", { STACK: stack });
  await build("ha", { BASE: names.base, BASE_ID: id });
}
