import { connectDocker } from "../engine/connect";
import { isLostImage } from "../engine/image";
import type { StackState } from "../state/stackState";

/**
 * Warns about each `docker.Image` of your Pulumi program that is missing from the engine. No Docker provider notices
 * that, and a site cannot change resources outside itself. An error would also block the update that rebuilds it.
 */
export async function listLostImages({ userImages }: Pick<StackState, "userImages">) {
  const warnings: string[] = [];
  for (const { id, name, urn } of userImages) {
    if (!(await isLostImage(connectDocker(), id))) continue;
    warnings.push(
      `the engine has lost the image that this program built as ${name}, for example to a \`docker build\` with this name. ` +
        "An update that replaces a container with this image removes the container and then fails. " +
        `To build the image again: pulumi up --replace '${urn}'`,
    );
  }
  return warnings;
}
