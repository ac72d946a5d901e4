/** The arguments of the components in sdk/sites.ts. `npm run format` generates sdk/index.d.ts from both files. */
import type { Input, Output } from "@pulumi/pulumi";
import type { SETTINGS } from "../lib/settings/settings";

/** A component has no compose file and no Swarm, and its name is the prefix. Environment and secrets are arguments of their own. */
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

/** The state shows the arguments of a component, so a secret has to be an output, such as `pulumi.secret(TEXT)`. */
type SecretKey =
  "alertUrl" | "registryPassword" | "sitePassword" | "statsPassword" | "tlsCertificate";

/** The settings in docs/reference.md. A preview has to know their values. */
export type SiteSettings = {
  [Key in keyof Settings]?: Key extends SecretKey
    ? Output<string>
    : Input<Settings[Key]["default"]>;
};

export interface SiteArgs {
  /** Port of this machine for visitors. @default 80 */
  httpPort?: number;
  /** Network of the site, such as `10.1.2.0/24`. @default one that the site's name decides */
  subnet?: string;
  /** Other settings, such as `{ drainTimeout: 10, statsPassword: pulumi.secret("…") }`. */
  settings?: SiteSettings;
}

export interface LoadBalancedSiteArgs extends SiteArgs {
  /** Image of the application: a name such as `shop:1.4`, or the id of an image that this program builds. */
  image: Input<string>;
  /** Number of nodes. It is plain, because it decides how many resources there are. @default 2 */
  replicas?: number;
  /** Port on which the application listens. @default 3000 */
  port?: number;
  /** Path that returns 2xx when a node can serve. @default `/`, where every status below 500 is enough */
  healthPath?: string;
  /** Host names of a public site. The balancer gets their certificates. */
  domains?: string[];
  environment?: Input<Record<string, Input<string>>>;
  /** Files in `/run/secrets`, by their names. Pulumi's state has them encrypted. */
  secrets?: Input<Record<string, Input<string>>>;
  /** Names of Docker volumes, by their paths in a node. All nodes have the same ones. */
  volumes?: Record<string, Input<string>>;
  /** Names of more networks for the nodes, such as that of a database. */
  networks?: Input<Input<string>[]>;
}

export interface LabArgs extends SiteArgs {
  /** Number of nodes. @default 2 */
  nodeCount?: number;
}
