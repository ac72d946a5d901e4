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
	/** Registry that every engine can reach, with a path if required: `10.0.0.5:5000`, `ghcr.io/OWNER`, `docker.io/ACCOUNT`. */
	registry: Setting<string>;
	/** User with push and pull access to `registry`. */
	registryUser: Setting<string>;
	/** Password of `registryUser`. */
	registryPassword: Setting<string>;
	/** Constraint for the engines that run nodes, such as `node.labels.disk==ssd`. */
	placement: Setting<string>;
	/** How the site's ports are published. With `host`, each engine's port leads to the balancer on that engine. `ingress` uses Docker's routing mesh. */
	publishMode: Setting<"host" | "ingress">;
	/** Compose file of your application (docs/your-app.md), or a folder with its `Dockerfile`, relative to the project. If empty, the example application runs. */
	app: Setting<string>;
	/** Name of the web service: the service of the compose file that visitors open. If empty, it is detected automatically. */
	appService: Setting<string>;
	/** Paths or host names by which visitors reach other services (docs/recipes.md) of the compose file. For example, `routes.api` can be `/api` or `api.example.com`. */
	routes: Setting<Record<string, string>>;
	/** Compose project name for a separate copy of the services, with separate data. If empty, the site uses the same project as `docker compose`. */
	appProject: Setting<string>;
	/** Proxy service of the compose file that the balancer replaces. Set by `init`. */
	replacedProxy: Setting<string>;
	/** Whether the web service's other TCP ports stay published as in the compose file. Set by `init`. */
	keepPorts: Setting<boolean>;
	/** Port on which the application listens in its container. */
	appPort: Setting<number>;
	/** Environment variables of the application, such as `appEnv.LANGUAGE`. */
	appEnv: Setting<Record<string, string>>;
	/** Secrets that the application reads as files in `/run/secrets`, such as `appSecrets.database`. */
	appSecrets: Setting<Record<string, string>>;
	/** Path of the health check, which passes with a 2xx status or 429. If empty, the check requests `/`, and any status below 500 counts as healthy. */
	healthPath: Setting<string>;
	/** `Host` header of the health check. If empty, it is `localhost` or a name of the site (docs/rollouts.md). */
	healthHost: Setting<string>;
	/** `X-Forwarded-Proto` header of the health check. With `domain` and without `healthPath`, the default is `https`. */
	healthProtocol: Setting<"http" | "https">;
	/** Seconds between two health checks of a healthy node. With 0, the interval depends on what is checked (docs/rollouts.md). */
	healthInterval: Setting<number>;
	/** Seconds that a health check waits for the response. With 0, the timeout depends on what is checked (docs/rollouts.md). */
	healthTimeout: Setting<number>;
	/** Number of nodes, named s1 to sN. Default kernel settings allow at most 31; `up` prints the command that raises the limit. */
	nodeCount: Setting<number>;
	/** Memory limit per node, in MiB. With a compose file, the file's limit applies unless you set this key. */
	nodeMemory: Setting<number>;
	/** Host port of s1; s2 gets the next port, and so on. 0 publishes no node ports, and is the default with `app`. With `domain`, these ports are published on 127.0.0.1 (docs/security.md). */
	nodePorts: Setting<number>;
	/** Host address on which the site is published. `127.0.0.1` is meant for this machine, but some engines let others connect (docs/security.md). `0.0.0.0` allows all IPv4 clients, and is the default with `domain`. Also accepts an IPv6 address (docs/recipes.md), or one address of each family: `0.0.0.0,::`. */
	publishAddress: Setting<string>;
	/** Host port for HTTP. With `domain`, this key applies only if you also set `httpsPort`. Otherwise, such a site uses port 80. */
	httpPort: Setting<number>;
	/** Subnet of the site's network, from a /20 (up to 1000 nodes) to a /26. A /24 holds 212 nodes. */
	subnet: Setting<string>;
	/** Prefix for the names of all containers, networks and images, so that several sites can run on one engine. */
	namePrefix: Setting<string>;
	/** What runs the containers: one Docker engine, or a Docker Swarm (docs/swarm.md). */
	orchestrator: Setting<"swarm" | "docker">;
	/** Comma-separated host names of a public site (docs/your-app.md). The balancer obtains their certificates automatically. */
	domain: Setting<string>;
	/** Host port for HTTPS, if `domain` or `tlsCertificate` is set. */
	httpsPort: Setting<number>;
	/** Whether the site shares its HTTP and HTTPS ports with other sites on the server (docs/server.md). Requires `domain`. */
	sharePorts: Setting<boolean>;
	/** ACME directory URL of the certificate authority that issues the certificates for `domain`. The default is Let's Encrypt. */
	acmeServer: Setting<string>;
	/** Root certificate of a private certificate authority at `acmeServer`, in PEM format. */
	acmeRoot: Setting<string>;
	/** Number of days for which browsers use only HTTPS for a site with `domain` (HSTS). See Security (docs/security.md). */
	hstsDays: Setting<number>;
	/** Certificate and private key for HTTPS in PEM format. */
	tlsCertificate: Setting<string>;
	/** Whether HTTP requests are redirected to HTTPS. Requires `tlsCertificate`. With `domain`, requests are always redirected once a certificate exists. */
	httpsRedirect: Setting<boolean>;
	/** `start-first` or `stop-first`. With `stop-first`, all nodes stop before the new version starts. On a Swarm, or if `rollingSteps` is above 1, they stop one group at a time, so both versions run for a while. See Stop first (docs/updates.md). */
	updateOrder: Setting<string>;
	/** Number of groups in which an update replaces the nodes. An update needs memory for one extra group. 0 means one group for up to 4 nodes, and 4 groups for more. With stop-first, it means one group, and on a Swarm always 4. */
	rollingSteps: Setting<number>;
	/** Seconds that an update waits for all nodes to become healthy. Unless you set this key, an update waits at least as long as the compose file's `healthcheck` allows, and stop-first rejects a version that keeps returning errors sooner. */
	readyTimeout: Setting<number>;
	/** Maximum duration of the canary check (docs/updates.md), in seconds. 0 disables the check. */
	compareSeconds: Setting<number>;
	/** Seconds that a node gets to finish its open requests before an update removes or replaces it. Unless you set this key, a longer `stop_grace_period` in the compose file raises it. See Draining (docs/rollouts.md). Stop-first (docs/updates.md) gives the last requests only 3 s, and a Swarm (docs/swarm.md) drains no node. */
	drainTimeout: Setting<number>;
	/** Seconds that an update waits for a node's WebSockets and event streams before it stops the node, at most `drainTimeout`. With 0, it waits only for ordinary requests. */
	stopAfter: Setting<number>;
	/** The earlier version that runs instead of `app`. Set by `npx scaling-lab rollback`. */
	rollback: Setting<Version | undefined>;
	/** Inactivity timeout of a request, in milliseconds. The balancer aborts a request that transfers no data for this long. */
	serverTimeout: Setting<number>;
	/** Maximum number of concurrent requests per node of the web service. Further requests queue in the balancer. 0 means no limit. */
	nodeCapacity: Setting<number>;
	/** Whether a cookie keeps a client on the same node. */
	stickySessions: Setting<boolean>;
	/** Comma-separated IPv4 addresses or networks of your proxies. The balancer passes on `X-Forwarded-*`, `X-Real-IP` and `Forwarded` only from these clients. If empty, a site with `domain` trusts no client, a site with `replacedProxy` trusts only its `subnet`, and any other site trusts all. See Forwarding headers (docs/requests.md). */
	trustedProxies: Setting<string>;
	/** Password that visitors must enter, with the user name `visitor`; 8 to 72 characters. See A test site (docs/recipes.md). */
	sitePassword: Setting<string>;
	/** File with custom rules (docs/requests.md) for haproxy.cfg, relative to the project; at most 32 MB. */
	haproxyLines: Setting<string>;
	/** Webhook URL that receives an alert when the site has a problem (docs/recipes.md), for example in Slack, Mattermost or Discord. */
	alertUrl: Setting<string>;
	/** Whether the balancer logs every request of a visitor, and not only errors. `init` turns it on if the balancer replaces a proxy. See The access log (docs/logs.md). */
	accessLog: Setting<boolean>;
	/** Whether the `logs` container collects the logs of all containers. See Central logs (docs/lab-images.md). */
	centralLogs: Setting<boolean>;
	/** Host address for `statsPort` and `adminPort`. The admin CLI has no password. Any address other than `127.x.y.z` requires `statsPassword`. */
	adminAddress: Setting<string>;
	/** Host port for HAProxy's statistics page and `/metrics`. 0 publishes neither. */
	statsPort: Setting<number>;
	/** Password of the user `admin` on the statistics page, 8 to 72 characters. */
	statsPassword: Setting<string>;
	/** Host port for HAProxy's admin CLI. 0 leaves it unpublished, and is the default with `app`. */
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
declare abstract class SiteComponent extends pulumi.ComponentResource {
	/** Address of the site. It resolves when every node has passed a health check. */
	readonly url: pulumi.Output<string>;
	/** Address of the site with HTTPS; undefined if it has none. It resolves with `url`. */
	readonly httpsUrl: pulumi.Output<string | undefined>;
	/** Name of the site's Docker network, in which containers reach the site as `ha`. It resolves when the network exists. */
	readonly networkName: pulumi.Output<string>;
}
/**
 * Nodes with your application behind HAProxy. With start-first, a new version is checked on spare nodes, which then
 * serve while the nodes are replaced. With stop-first (`settings.updateOrder`), the old version stops first: requests
 * wait for the new one, and can fail if it is slow to start or broken. See docs/updates.md.
 */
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
