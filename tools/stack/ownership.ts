/** Which resources of a stack belong to the package's program. Users can add others to it. Pure functions. */
import { STACK_LABEL } from "../../lib/engine/labels";
import { filterSiteResources, isSite, type RecordedResource } from "../../lib/plan/stackState";

export interface StoredResource extends RecordedResource {
  /** False for a component, which only groups other resources. */
  custom?: boolean;
  inputs?: object;
}

type Identified = Pick<StoredResource, "urn" | "type" | "custom">;

/** The packages whose providers a site uses. */
export const SITE_PACKAGES = ["lab", "docker"];

/** Whether the resource belongs to a provider that sites do not use. Pulumi's built-in types create nothing. */
export const hasOtherProvider = ({ custom, type }: Identified): boolean =>
  custom === true && ![...SITE_PACKAGES, "pulumi"].includes(type.split(":")[0]);

/** Whether the resource reveals a program of the user: it is a site component, or it has another provider. */
export const isForeign = (resource: Identified): boolean =>
  isSite(resource.type) || hasOtherProvider(resource);

/** Whether the user declared a volume. The only volume of the package's program carries the stack label. */
export const isUserVolume = ({ type, outputs }: StoredResource): boolean =>
  type === "docker:index/volume:Volume" &&
  !outputs?.labels?.some(({ label }) => label === STACK_LABEL);

/** Types that a program declares for its sites: images and providers. */
const PREPARATION = /^(docker(-build)?:.*:(Image|RemoteImage|Tag)|pulumi:providers:.*)$/;

/** The resources of your Pulumi program that belong neither to one site nor to the images. */
export function listOutsideSite(resources: Identified[], site: string | undefined): Identified[] {
  const parts = site === undefined ? [] : filterSiteResources(resources, site);
  const isComponent = ({ type, urn }: Identified) => isSite(type) && urn.endsWith(`::${site}`);
  return resources.filter(
    (resource) =>
      !parts.includes(resource) && !isComponent(resource) && !PREPARATION.test(resource.type),
  );
}

/** Names and types, for a message. */
export const formatResources = (resources: Identified[]): string =>
  resources.map(({ type, urn }) => `${urn.split("::").at(-1)} (${type})`).join(", ");
