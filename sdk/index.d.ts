// Generated from sdk/sites.ts by `npm run format`.

import * as pulumi from '@pulumi/pulumi';
import { Input } from '@pulumi/pulumi';

interface HealthCheck {
	/** Path of the GET request. */
	path: string;
	/** The status codes of a healthy node, such as `200` or `200-299`. */
	status: string;
	/** Host name in the request; `localhost` if absent. */
	host?: string;
	/** Value of `X-Forwarded-Proto` in the request; `http` if absent. */
	protocol?: "http" | "https";
	/** Time between two checks of a healthy node. A {@link Version} has none of the three times. */
	intervalMs?: number;
	/** Time between two checks of an unhealthy node. */
	retryMs?: number;
	/** Longest wait for the response. */
	timeoutMs?: number;
}
interface Version {
	/** Id of the image; on a Swarm its name in the registry. */
	image: string;
	/** Whether the image uses the lab's base image, which has s6 and a Serf agent. Other images run unchanged. */
	hasAgent: boolean;
	/** Port on which the application listens. */
	port: number;
	health: HealthCheck;
	/** The versions of the services in `routes`; absent if there are none. */
	services?: Record<string, Version>;
	/** The images of the other services that run the application's code; absent in older versions. */
	workers?: ImagesByService;
}
type ImagesByService = Record<string, string>;
interface Setting<T> {
	type: "string" | "integer" | "boolean" | "object";
	default: T;
	/** Description in Markdown, for the reference. */
	about: string;
	/** The allowed values in Markdown, for the reference. */
	allowed?: string;
	/** Whether the value is hidden in messages and must be encrypted in the stack file. */
	isSecret?: boolean;
	/** Whether the value usually comes from a file. */
	isFile?: boolean;
	/**
	 * The feature that the setting belongs to, if not to the lab: hosting your application, or a Swarm. A Swarm setting
	 * is validated only on a Swarm.
	 */
	owner?: "hosting" | "swarm";
	/** Parses the value. Returns the raw text if it has the wrong type, so that a message can show it. */
	read: (text: string) => unknown;
	/** Validates the value. Returns what is expected if the value is invalid. */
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
	healthInterval: Setting<number>;
	healthTimeout: Setting<number>;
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
	/** Path that returns 2xx when a node can serve. @default `/`, where every status below 500 is enough */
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
declare abstract class SiteComponent extends pulumi.ComponentResource {
	/** Address of the site. It resolves when every node has passed a health check. */
	readonly url: pulumi.Output<string>;
	/** Address of the site with HTTPS; undefined if it has none. It resolves with `url`. */
	readonly httpsUrl: pulumi.Output<string | undefined>;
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
/** The program that the stack's settings describe. The index file that `npx scaling-lab init` writes calls it. */
export declare const program: () => Promise<object>;

export {};
