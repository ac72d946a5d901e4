import type * as pulumi from "@pulumi/pulumi";
import { formatSet } from "../../lib/settings/hints";
import type { LabConfig } from "../../lib/settings/labConfig";
import { nameArgument } from "../../lib/settings/siteArguments";
import { LabResource, type Args } from "../../lib/site/labResource";
import type { Findings, FoundBackend } from "../../lib/site/planSite";
import { toMountPath } from "../compose/anonymousVolumes";
import { imageProjectOf } from "../compose/volumeRecord";
import type { ImageVolumesInputs } from "../resources/imageVolumes";

export interface ImageVolumesArgs {
  /** An application without a compose file. */
  backend: FoundBackend;
  image: pulumi.Output<string>;
  findings: Pick<Findings, "volumeRecords">;
}

/**
 * Records the volumes of the current nodes, and checks the `VOLUME`s of the next image.
 *
 * @returns the same image. It resolves once that is done, so that no node starts or leaves earlier.
 */
export function declareImageVolumes(
  { backend, image, findings }: ImageVolumesArgs,
  opts: pulumi.ResourceOptions,
): pulumi.Output<string> {
  const { app, config, nodes, shareable, volumes = {} } = backend;
  const inputs: Args<ImageVolumesInputs> = { __project: imageProjectOf(config.namePrefix) };
  if (findings.volumeRecords) inputs.volumeRecords = findings.volumeRecords;
  // The image of a rollback has run on the nodes before, so it needs no check.
  if (Array.isArray(shareable) && !app.image) {
    const mounted = (app.node?.service.volumes ?? []).map(({ target }) => toMountPath(target));
    const limit = { allowed: [...shareable, ...mounted], ...explainLimit(config) };
    inputs.__limit = image.apply((id) => ({ ...limit, image: id }));
  }
  const paths = Object.keys(volumes);
  if (paths.length > 0) inputs.__next = { image, node: nodes[0].containerName, paths };
  const { urn } = new LabResource<ImageVolumesInputs>("ImageVolumes", "volumes", inputs, opts);
  return urn.apply(() => image);
}

function explainLimit({ nodeCount, site, siteType }: LabConfig) {
  const condition = "if several containers may write there at the same time";
  if (site) {
    const key = nameArgument("nodeCount", siteType);
    const remedy = `set the argument ${key} to 1; ${condition}, add that path to the argument volumes`;
    return { key: `${site}: ${key}`, remedy };
  }
  const remedy = `for one node, run: ${formatSet("nodeCount", 1)}; ${condition}, deploy one node first, and then run: ${formatSet("nodeCount", nodeCount)}`;
  return { key: "nodeCount", remedy };
}
