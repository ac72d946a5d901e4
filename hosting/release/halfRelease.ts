/** An update that ends early can leave some services on its images, and the others on those of the recorded release. */
import { IMAGE_LABEL } from "../../lib/engine/labels";
import { formatList } from "../../lib/text/formatList";
import { listReplicas } from "../compose/containers";
import type { ReleasedProject } from "./project";
import { isActive, listActiveNodes, type Container, type ProjectNames } from "./workers";

/** @returns a sentence; undefined if all nodes and workers that run have the images of the release */
export function explainHalfRelease(
  released: ProjectNames & Pick<ReleasedProject, "images">,
  containers: Container[],
): string | undefined {
  const changed: string[] = [];
  const unchanged: string[] = [];
  for (const [name, image] of Object.entries(released.images)) {
    const nodes = listActiveNodes(containers, released, name);
    const running =
      nodes.length > 0
        ? nodes
        : listReplicas(containers, released.model.name, name).filter(isActive);
    const images = running.map(({ ImageID, Labels }) => Labels[IMAGE_LABEL] ?? ImageID);
    if (images.some((id) => id !== image)) {
      changed.push(images.includes(image) ? `a part of ${name}` : name);
    } else if (images.length > 0) {
      unchanged.push(name);
    }
  }
  if (changed.length === 0) return undefined;
  const others = unchanged.length > 0 ? `, but not for ${formatList(unchanged)}` : "";
  return `Half a release: the image differs from the last complete release for ${formatList(changed)}${others}.`;
}
