import type { App } from "./app";
import { MANUAL_NODE_LABEL, ROLE_LABEL } from "../engine/labels";
import { LOGGING, type ContainerPlan } from "../engine/containerPlan";

/** Who created a container: the Pulumi program, or a user with `npx scaling-lab node`. Also sent as a gossip tag. */
export type Origin = "pulumi" | "hand";

/** Alias under which Docker's DNS lists all members. A starting balancer uses it to join the cluster. */
const MEMBERS_ALIAS = "members";

/** File in which images/base expects the gossip key. Only root can read it. */
export const KEY_FILE = { path: "/etc/serf/key", permissions: "0600" };

/** Id of the build secret with the gossip key in images/webapp/Dockerfile. */
export const KEY_SECRET = "GOSSIP_KEY";

/** The content of an upload without any. The Docker provider refuses an empty `content`. */
export const EMPTY_FILE = { source: "/dev/null" };

/** Where an application finds its secrets, as with Compose and Swarm. Every user in the container can read them. */
export const SECRETS = { folder: "/run/secrets", permissions: "0444" };

/** Memory limit of the balancer, in MiB. */
const BALANCER_MEMORY = 1024;

/** Memory limit of the log collector, in MiB. A full queue of 50,000 lines takes about 100 MiB. */
const COLLECTOR_MEMORY = 256;

/** Names of a container in Docker's DNS. The log collector is not a member of the cluster. */
export const aliasesOf = ({ name, role }: Pick<ContainerPlan, "name" | "role">) =>
  role === "logs" ? [name] : [name, MEMBERS_ALIAS];

/**
 * The settings that containers created by Pulumi and by `npx scaling-lab node` have in common, as plain data.
 * components/container.ts, swarm/components/service.ts and tools/site/manualNodes.ts build containers and services from
 * these settings.
 */
export function buildContainerSettings(
  { name, role, forwardsLogs }: Pick<ContainerPlan, "name" | "role" | "forwardsLogs">,
  origin: Origin,
  app: Pick<App, "env" | "hasAgent" | "memory">,
) {
  const isNode = role === "backend";
  const appEnvs = isNode ? Object.entries(app.env).map(([key, value]) => `${key}=${value}`) : [];
  const isOnBase = !isNode || app.hasAgent;
  // If a container needs more memory, the kernel kills one of its processes. This protects the host.
  const limits = { backend: app.memory, balancer: BALANCER_MEMORY, logs: COLLECTOR_MEMORY };
  const memory = role === "relay" ? undefined : limits[role];
  return {
    /** In addition to the site's labels. */
    labels: [
      { label: ROLE_LABEL, value: role },
      ...(origin === "hand" ? [{ label: MANUAL_NODE_LABEL, value: name }] : []),
    ],
    restart: "unless-stopped" as const,
    memory,
    /** Memory plus swap. Equal to `memory`, which disables swap; by default, Docker allows as much swap as memory. */
    memorySwap: memory,
    logDriver: LOGGING.driver,
    logOpts: LOGGING.options,
    envs: [
      ...(isOnBase ? [`ROLE=${role}`, `TAG=${name}`, `ORIGIN=${origin}`] : []),
      ...(forwardsLogs ? ["CENTRAL_LOGS=true"] : []),
      ...appEnvs,
    ],
    // Images without the program's base image get Docker's default.
    ...(isOnBase && {
      // s6 runs as root and starts each service as another user, which needs only these capabilities. Docker reports
      // their names with the prefix CAP_, so the prefix keeps a refresh from finding a difference.
      capabilities: { drops: ["ALL"], adds: ["CAP_KILL", "CAP_SETGID", "CAP_SETUID"] },
      // Debian contains some setuid programs. With this option, they grant no additional privileges.
      securityOpts: ["no-new-privileges"],
    }),
  };
}

/** Docker updates these settings in a running container. */
const CHANGEABLE = ["memory", "memorySwap", "restart"];

/** What a rollout hashes to detect that a node needs a new container. */
export function listFixedSettings(node: ContainerPlan, app: App) {
  const settings = Object.entries(buildContainerSettings(node, "pulumi", app));
  const fixed = Object.fromEntries(settings.filter(([key]) => !CHANGEABLE.includes(key)));
  return [fixed, node.address, node.ports, app.secrets];
}
