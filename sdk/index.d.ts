// Generated from sdk/sites.ts by `npm run format`.

import * as pulumi from '@pulumi/pulumi';
import { Input, Output } from '@pulumi/pulumi';

interface HealthCheck {
	/** Path of a GET. */
	path: string;
	/** The status codes of a healthy node, such as `200` or `200-299`. */
	status: string;
	/** Host name in the request; `localhost` if absent. */
	host?: string;
	/** Protocol that the request says the visitor has used; `http` if absent. */
	protocol?: "http" | "https";
}
interface Version {
	/** Id of the image; on a Swarm its name in the registry. */
	image: string;
	/** Whether the image uses the lab's base image, which has s6 and a Serf agent. Other images run unchanged. */
	hasAgent: boolean;
	/** Port on which the application listens. */
	port: number;
	health: HealthCheck;
	/** The same for the services to which `routes` leads; absent if there are none. */
	services?: Record<string, Version>;
}
interface Setting<T> {
	type: "string" | "integer" | "boolean" | "object";
	default: T;
	/** Description in Markdown, for the reference. */
	about: string;
	/** The allowed values in Markdown, for the reference. */
	allowed?: string;
	/** No message shows the value, and the stack's file must have it encrypted. */
	isSecret?: boolean;
	/** The value is usually in a file. */
	isFile?: boolean;
	/**
	 * Whose setting it is, if it is not the lab's: that of own applications and public sites, or that of a Swarm. Without a
	 * Swarm, every value of the latter is allowed.
	 */
	owner?: "hosting" | "swarm";
	/** Reads the value. Returns the text itself if it is not of the type, so that a message can show it. */
	read: (text: string) => unknown;
	/** If the value is not allowed, returns what is expected instead. */
	check: (value: unknown) => string | undefined;
}
declare const SETTINGS: {
	registry: Setting<string>;
	registryUser: Setting<string>;
	registryPassword: Setting<string>;
	placement: Setting<string>;
	publishMode: Setting<"host" | "ingress">;
	app: Setting<string>;
	appService: Setting<string>;
	routes: Setting<Record<string, string>>;
	appProject: Setting<string>;
	replacedProxy: Setting<string>;
	keepPorts: Setting<boolean>;
	appPort: Setting<number>;
	appEnv: Setting<Record<string, string>>;
	appSecrets: Setting<Record<string, string>>;
	healthPath: Setting<string>;
	healthHost: Setting<string>;
	healthProtocol: Setting<"http" | "https">;
	nodeCount: Setting<number>;
	nodeMemory: Setting<number>;
	nodePorts: Setting<number>;
	publishAddress: Setting<string>;
	httpPort: Setting<number>;
	subnet: Setting<string>;
	namePrefix: Setting<string>;
	orchestrator: Setting<"swarm" | "docker">;
	domain: Setting<string>;
	httpsPort: Setting<number>;
	sharePorts: Setting<boolean>;
	acmeServer: Setting<string>;
	acmeRoot: Setting<string>;
	hstsDays: Setting<number>;
	tlsCertificate: Setting<string>;
	httpsRedirect: Setting<boolean>;
	updateOrder: Setting<string>;
	rollingSteps: Setting<number>;
	readyTimeout: Setting<number>;
	compareSeconds: Setting<number>;
	drainTimeout: Setting<number>;
	stopAfter: Setting<number>;
	rollback: Setting<Version | undefined>;
	serverTimeout: Setting<number>;
	nodeCapacity: Setting<number>;
	stickySessions: Setting<boolean>;
	trustedProxies: Setting<string>;
	sitePassword: Setting<string>;
	haproxyLines: Setting<string>;
	alertUrl: Setting<string>;
	centralLogs: Setting<boolean>;
	adminAddress: Setting<string>;
	statsPort: Setting<number>;
	statsPassword: Setting<string>;
	adminPort: Setting<number>;
};
declare const NOT_FOR_COMPONENTS: readonly [
	"app",
	"appEnv",
	"appProject",
	"appSecrets",
	"appService",
	"namePrefix",
	"orchestrator",
	"rollback",
	"routes"
];
type Settings = Omit<typeof SETTINGS, (typeof NOT_FOR_COMPONENTS)[number]>;
type SecretKey = "alertUrl" | "registryPassword" | "sitePassword" | "statsPassword" | "tlsCertificate";
/** The settings in docs/reference.md. A preview has to know their values. */
export type SiteSettings = {
	[Key in keyof Settings]?: Key extends SecretKey ? Output<string> : Input<Settings[Key]["default"]>;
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
declare abstract class SiteComponent extends pulumi.ComponentResource {
	/** Address of the site. It resolves when every node has passed a health check. */
	readonly url: pulumi.Output<string>;
	/** Name of the site's Docker network, in which containers reach the site as `ha`. It resolves when the network exists. */
	readonly networkName: pulumi.Output<string>;
}
/** Nodes with your application behind HAProxy. A new version replaces the old one without a lost request. */
export declare class LoadBalancedSite extends SiteComponent {
	constructor(name: string, args: LoadBalancedSiteArgs, opts?: pulumi.ComponentResourceOptions);
}
/** The lab of the course: its example application behind HAProxy, with gossip. */
export declare class Lab extends SiteComponent {
	constructor(name: string, args?: LabArgs, opts?: pulumi.ComponentResourceOptions);
}
/** The program that the settings of the stack describe. The one that `npx scaling-lab init` writes hands over to it. */
export declare const program: () => Promise<object>;

export {};
