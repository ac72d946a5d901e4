/** Which resources of a stack belong to the package's program. Users can add others to it. Pure functions. */
import { STACK_LABEL } from "../../lib/engine/labels";
import type { StoredResource } from "../../lib/state/stackExport";
import { filterSiteResources, isSite } from "../../lib/state/stackState";

/** The packages whose providers a site uses. */
export const SITE_PACKAGES = ["lab", "docker"];

/** Whether the resource belongs to a provider that sites do not use. Pulumi's built-in types create nothing. */
export const hasOtherProvider = ({ custom, type }: StoredResource): boolean =>
  custom === true && ![...SITE_PACKAGES, "pulumi"].includes(type.split(":")[0]);

/** Whether the resource reveals a program of the user: it is a site component, or it has another provider. */
export const isForeign = (resource: StoredResource): boolean =>
  isSite(resource.type) || hasOtherProvider(resource);

/** Whether the user declared a volume. The only volume of the package's program carries the stack label. */
export const isUserVolume = ({ type, outputs }: StoredResource): boolean =>
  type === "docker:index/volume:Volume" &&
  !outputs?.labels?.some(({ label }) => label === STACK_LABEL);

/** Whether the resource is the component of this site. */
export const isComponentOf = (site: string, { type, urn }: StoredResource): boolean =>
  isSite(type) && urn.endsWith(`::${site}`);

/** Types that a program declares for its sites: images and providers. */
const PREPARATION = /^(docker(-build)?:.*:(Image|RemoteImage|Tag)|pulumi:providers:.*)$/;

/** The resources of your Pulumi program that belong neither to one site nor to the images. */
export function listOutsideSite(
  resources: StoredResource[],
  site: string | undefined,
): StoredResource[] {
  const others = resources.filter(({ type }) => !PREPARATION.test(type));
  if (site === undefined) return others;
  const parts = filterSiteResources(resources, site);
  return others.filter((resource) => !parts.includes(resource) && !isComponentOf(site, resource));
}

/** Names and types, for a message. */
export const formatResources = (resources: StoredResource[]): string =>
  resources.map(({ type, urn }) => `${urn.split("::").at(-1)} (${type})`).join(", ");
