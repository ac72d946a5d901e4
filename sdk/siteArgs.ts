/** The arguments of the components in sdk/sites.ts. `npm run format` generates sdk/index.d.ts from both files. */
import type { Input } from "@pulumi/pulumi";
import type { SETTINGS } from "../lib/settings/settings";

/**
 * A component supports neither a compose file nor a Swarm. The component's name replaces `namePrefix`, and environment and
 * secrets are separate arguments.
 */
export const NOT_FOR_COMPONENTS = [
  "app",
  "appEnv",
  "appProject",
  "appSecrets",
  "appService",
  "namePrefix",
  "orchestrator",
  "rollback",
  "routes",
] as const;

type Settings = Omit<typeof SETTINGS, (typeof NOT_FOR_COMPONENTS)[number]>;

/** The settings in docs/reference.md. Their values must be known during a preview. */
export type SiteSettings = {
  [Key in keyof Settings]?: Input<Settings[Key]["default"]>;
};

export interface SiteArgs {
  /** Host port for visitors. @default 80 */
  httpPort?: number;
  /** Network of the site, such as `10.1.2.0/24`. @default derived from the site's name */
  subnet?: string;
  /** Other settings, such as `{ drainTimeout: 10, statsPassword: pulumi.secret("…") }`. */
  settings?: SiteSettings;
}

export interface LoadBalancedSiteArgs extends SiteArgs {
  /** Image of the application: a name such as `shop:1.4`, or the id of an image that this program builds. */
  image: Input<string>;
  /** Number of nodes. A plain number, because it decides how many resources exist. @default 2 */
  replicas?: number;
  /** Port on which the application listens. @default 3000 */
  port?: number;
  /** Path that returns 2xx when a node can serve. If unset, the check requests `/`, and any status below 500 passes. */
  healthPath?: string;
  /** Host names of a public site. The balancer gets their certificates. */
  domains?: string[];
  environment?: Input<Record<string, Input<string>>>;
  /** Content of files in `/run/secrets`, by file name. Pulumi's state stores it encrypted. */
  secrets?: Input<Record<string, Input<string>>>;
  /** Names of Docker volumes, by mount path. All nodes share them. */
  volumes?: Record<string, Input<string>>;
  /** Names of additional networks for the nodes, such as a database's network. */
  networks?: Input<Input<string>[]>;
}

export interface LabArgs extends SiteArgs {
  /** Number of nodes. @default 2 */
  nodeCount?: number;
}
