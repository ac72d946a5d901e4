import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type Docker from "dockerode";
import type { SiteIdentity } from "../../components/identity";
import { buildLogMount } from "../../components/logCollector";
import type { LabNetwork } from "../../components/network";
import type { ContainerPlan, Role } from "../../lib/engine/containerPlan";
import { MEBIBYTE } from "../../lib/engine/units";
import { PROXY_PORTS } from "../../lib/haproxy/ports";
import type { App } from "../../lib/plan/app";
import { aliasesOf, buildContainerSettings, KEY_FILE } from "../../lib/plan/containerSettings";
import type { LabConfig } from "../../lib/settings/labConfig";
import { LabResource, type Args, type DeepInput } from "../../lib/site/labResource";
import type { SwarmServiceInputs, ServiceSpec } from "../resources/service";
import { secretFile } from "./secret";

/** What all services of a site have in common. */
export interface SwarmContext {
  app: App;
  /** Such as `linux/amd64`. */
  platform: string;
  network: LabNetwork;
  identity: SiteIdentity;
  /** Placement constraints of the nodes. */
  constraints: string[];
  /** Whether the new task of a node starts before the old one stops. */
  startsFirst: boolean;
  /** How the balancer publishes its ports: `host` or `ingress`. */
  publishMode: LabConfig["publishMode"];
  /** Secret login to the registry. */
  login: pulumi.Output<Docker.AuthConfig>;
  /** The Docker secret that contains the gossip key. */
  gossipSecret: docker.Secret;
}

export interface ServiceArgs {
  container: ContainerPlan;
  swarm: SwarmContext;
  /** Name of the image in the registry, with its digest. */
  image: pulumi.Input<string>;
  /** Secrets in addition to the gossip key. */
  secrets?: DeepInput<Docker.SecretReference>[];
  configs?: DeepInput<Docker.ConfigReference>[];
}

export class SwarmService extends LabResource<SwarmServiceInputs> {
  /** The service's id, a space, and a text that changes when its tasks are replaced. */
  declare readonly run: pulumi.Output<string>;
}

/** Docker's API has durations in ns. */
const SECOND = 1e9;

/** The line of /proc/net/tcp for a socket that listens for visitors. */
const LISTENER = `:${PROXY_PORTS.http.toString(16).toUpperCase().padStart(4, "0")} 0*:0000 0A`;

/**
 * s6 keeps a balancer's container running without HAProxy, so only this check stops a bad update. Swarm kills a task
 * that fails it. So it sends no request, which would also fail on a busy machine or while the nodes are down.
 */
const HAPROXY_LISTENS = {
  Test: ["CMD", "grep", "-qs", LISTENER, "/proc/net/tcp", "/proc/net/tcp6"],
  Interval: 2 * SECOND,
  Timeout: 300 * SECOND,
  Retries: 15,
};

/** Creates a service with the settings that the container has on one engine. Only the balancer has a task on every engine. */
export function createService(args: ServiceArgs, opts: pulumi.CustomResourceOptions): SwarmService {
  const { container, image, secrets = [], configs, swarm } = args;
  const { app, identity, network, publishMode } = swarm;
  const settings = buildContainerSettings(container, "pulumi", app);
  const [OS, Architecture] = swarm.platform.split("/");
  const isBalancer = container.role === "balancer";
  const hasAgent = isBalancer || (container.role === "backend" && app.hasAgent);
  const constraints: Partial<Record<Role, string[]>> = {
    backend: swarm.constraints,
    // `npx scaling-lab logs --central` reads the files through a manager.
    logs: ["node.role==manager"],
  };
  const env = [...settings.envs, ...(isBalancer ? ["ORCHESTRATOR=swarm"] : [])].sort();
  const isEnvSecret = container.role === "backend" && app.isEnvSecret;
  const startsFirst = container.role === "backend" && swarm.startsFirst;
  const spec: DeepInput<ServiceSpec> = {
    Mode: isBalancer ? { Global: {} } : { Replicated: { Replicas: 1 } },
    EndpointSpec: {
      Mode: isBalancer && publishMode === "ingress" ? "vip" : "dnsrr",
      Ports: isBalancer
        ? container.ports.map(({ internal, external }) => ({
            TargetPort: internal,
            PublishedPort: external,
            PublishMode: publishMode,
            Protocol: "tcp",
          }))
        : undefined,
    },
    // Two balancers cannot have the same ports.
    UpdateConfig: {
      Order: startsFirst ? "start-first" : "stop-first",
      Parallelism: 1,
      Monitor: 5 * SECOND,
      // Swarm does not see the health check of a node, so resources/serving.ts decides on its rollback.
      ...(isBalancer
        ? { Delay: 5 * SECOND, FailureAction: "rollback" }
        : { FailureAction: "pause" }),
    },
    // While DNS lists a failed task beside the restored one, HAProxy can resolve the node's name to either.
    ...(startsFirst && { RollbackConfig: { Order: "stop-first", Parallelism: 1 } }),
    TaskTemplate: {
      ContainerSpec: {
        Image: image,
        Hostname: isBalancer ? `${container.name}-{{.Node.Hostname}}` : container.name,
        Env: isEnvSecret ? pulumi.secret(env) : env,
        CapabilityAdd: settings.capabilities?.adds,
        CapabilityDrop: settings.capabilities?.drops,
        Secrets: [...(hasAgent ? [secretFile(swarm.gossipSecret, KEY_FILE.path)] : []), ...secrets],
        Configs: configs,
        ...(isBalancer && { Healthcheck: HAPROXY_LISTENS }),
        Mounts: container.role === "logs" ? [toLogMount(swarm)] : undefined,
        StopGracePeriod: container.stopSeconds * SECOND,
        Isolation: "default",
      },
      // Deployed services have sorted aliases, and another order would replace their tasks.
      Networks: [{ Target: network.id, Aliases: aliasesOf(container).sort() }],
      RestartPolicy: { Condition: "any", Delay: SECOND },
      Resources: { Limits: { MemoryBytes: settings.memory! * MEBIBYTE } },
      Placement: {
        Constraints: constraints[container.role] ?? [],
        Platforms: [{ OS, Architecture }],
      },
      LogDriver: { Name: settings.logDriver, Options: settings.logOpts },
    },
  };
  const inputs: Args<SwarmServiceInputs> = {
    name: container.containerName,
    labels: identity.labels,
    spec,
    login: swarm.login,
  };
  return new SwarmService("SwarmService", container.name, inputs, {
    outputs: ["run"],
    // In older states, the Docker provider manages the services.
    aliases: [{ type: "docker:index/service:Service" }],
    // An unchanged service keeps its outputs, which an older state has in plain text. `run` has a digest of the environment.
    additionalSecretOutputs: isEnvSecret ? ["spec", "run"] : undefined,
    ...opts,
  });
}

/** The log volume in the form of Docker's API. */
function toLogMount(swarm: SwarmContext) {
  const { source, target, labels } = buildLogMount(swarm);
  const Labels = Object.fromEntries(labels.map(({ label, value }) => [label, value]));
  // dockerode's type requires fields that Docker does not need.
  const mount: object = {
    Type: "volume",
    Source: source,
    Target: target,
    VolumeOptions: { Labels },
  };
  return mount as DeepInput<Docker.MountSettings>;
}
