/** The resource types of the `lab` provider that only hosting uses. */
import { defineComposeImage } from "./composeImage";
import { composeNode } from "./composeNode";
import { composeOutcome } from "./composeOutcome";
import { composeProject } from "./composeProject";
import { composeRelay } from "./composeRelay";
import { composeRelease } from "./composeRelease";
import { composeServices } from "./composeServices";
import { imageVolumes } from "./imageVolumes";
import { sharedProxyResource } from "./sharedProxy";
import { siteImage } from "./siteImage";

export const defineHostingResources = () => ({
  "lab:index:ComposeImage": defineComposeImage(),
  "lab:index:ComposeNode": composeNode,
  "lab:index:ComposeOutcome": composeOutcome,
  "lab:index:ComposeProject": composeProject,
  "lab:index:ComposeRelay": composeRelay,
  "lab:index:ComposeRelease": composeRelease,
  "lab:index:ComposeServices": composeServices,
  "lab:index:Entrance": sharedProxyResource,
  // Only older states have this resource.
  "lab:index:FormerSite": {},
  "lab:index:ImageVolumes": imageVolumes,
  "lab:index:SiteImage": siteImage,
});
