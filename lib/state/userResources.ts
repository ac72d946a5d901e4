/** Tells the resources of a site from those that a user has added to the program. */
import type { SiteType } from "../settings/siteArguments";

/** The end of the URN of each `docker:` resource of the lab's program, in this version and in earlier ones. */
const SITE_URNS = [
  /::docker:[^:]*:Network::heig$/,
  // With an alias, this resource can be renamed.
  /:LabNetwork\$docker:[^:]*:Network::/,
  /:LabImages\$docker:[^:]*:Image::(base|ha|webapp)$/,
  /:WebApp\$docker:[^:]*:(Container|Service)::s\d+$/,
  /:LoadBalancer\$docker:[^:]*:(Container::ha|Volume::closed)$/,
  /::docker:[^:]*:((Container|Service)::logs|Secret::gossip)$/,
  /lab:index:(Compose|Swarm)\w*\$docker:/,
];

/** The type of the site's component to which a resource belongs, if any. */
export const findSiteType = (urn: string) =>
  /lab:index:(LoadBalancedSite|Lab)\$/.exec(urn)?.[1] as SiteType | undefined;

/** Whether a resource is a part of a complete site in a user's Pulumi program. */
export const isInSite = (urn: string): boolean => findSiteType(urn) !== undefined;

/** Pulumi's built-in types, such as the stack and the providers, create nothing and do not count. */
export function isUserResource(urn: string): boolean {
  const types = urn.split("::")[2] ?? "";
  if (/(^|\$)(lab|pulumi):[^$]*$/.test(types) || isInSite(urn)) return false;
  return !SITE_URNS.some((pattern) => pattern.test(urn));
}
