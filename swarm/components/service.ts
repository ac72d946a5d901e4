import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type Docker from "dockerode";
import { describeLogVolume } from "../../components/commands";
import type { Site } from "../../components/site";
import type { ContainerPlan, Role } from "../../lib/engine/containerPlan";
import { aliasesOf, describeSettings, KEY_FILE } from "../../lib/plan/containerSettings";
import { listConstraints } from "../plan";
import { LabResource } from "../../plugins/labResource";
import type { Deep, SwarmServiceInputs, ServiceSpec } from "../resources/service";
import { secretFile } from "./secret";

export interface SwarmSite extends Site {
  /** The Docker secret that contains the gossip key. */
  gossipSecret: docker.Secret;
}

export interface ServiceArgs {
  member: ContainerPlan;
  /** Name of the image in the registry, with its digest. */
  image: pulumi.Input<string>;
  /** Secrets in addition to the gossip key. */
  secrets?: Deep<Docker.SecretReference>[];
  configs?: Deep<Docker.ConfigReference>[];
}

export class SwarmService extends LabResource {
  /** Its id, a space, and a text that changes when its tasks are replaced. */
  declare readonly run: pulumi.Output<string>;
}

const MEBIBYTE = 1024 * 1024;
/** Docker's API has durations in ns. */
const SECOND = 1e9;

/**
 * Creates a service of the lab. It has the same settings as the container on one engine. The balancer has a task on each
 * engine, and all others have one.
 */
export function createService(
  site: SwarmSite,
  args: ServiceArgs,
  opts?: pulumi.CustomResourceOptions,
): SwarmService {
  const { member, image, secrets = [], configs } = args;
  const { app } = site.topology;
  const { publishMode } = site.config;
  const settings = describeSettings(member, "pulumi", app);
  const [OS, Architecture] = site.platform.split("/");
  const isBalancer = member.role === "balancer";
  const hasAgent = isBalancer || (member.role === "backend" && app.hasAgent);
  const constraints: Partial<Record<Role, string[]>> = {
    backend: listConstraints(site.config),
    // `npx scaling-lab logs --central` reads the files through a manager.
    logs: ["node.role==manager"],
  };
  const spec: Deep<ServiceSpec> = {
    Mode: isBalancer ? { Global: {} } : { Replicated: { Replicas: 1 } },
    EndpointSpec: {
      Mode: isBalancer && publishMode === "ingress" ? "vip" : "dnsrr",
      Ports: isBalancer
        ? member.ports.map(({ internal, external }) => ({
            TargetPort: internal,
            PublishedPort: external,
            PublishMode: publishMode,
            Protocol: "tcp",
          }))
        : undefined,
    },
    // The old task ends before the new one starts, because both have the same name and, on one engine, the same ports.
    UpdateConfig: {
      Order: "stop-first",
      Parallelism: 1,
      Monitor: 5 * SECOND,
      ...(isBalancer
        ? { Delay: 5 * SECOND, FailureAction: "rollback" }
        : { FailureAction: "pause" }),
    },
    TaskTemplate: {
      ContainerSpec: {
        Image: image,
        Hostname: isBalancer ? `${member.name}-{{.Node.Hostname}}` : member.name,
        Env: [...settings.envs, ...(isBalancer ? ["ORCHESTRATOR=swarm"] : [])].sort(),
        CapabilityAdd: settings.capabilities?.adds,
        CapabilityDrop: settings.capabilities?.drops,
        Secrets: [...(hasAgent ? [secretFile(site.gossipSecret, KEY_FILE.path)] : []), ...secrets],
        Configs: configs,
        Mounts: member.role === "logs" ? [describeLogMount(site)] : undefined,
        StopGracePeriod: member.stopSeconds * SECOND,
        Isolation: "default",
      },
      // Sorted as in earlier versions, so that an update of the program replaces no task without another reason.
      Networks: [{ Target: site.network.id, Aliases: aliasesOf(member).sort() }],
      RestartPolicy: { Condition: "any", Delay: SECOND },
      Resources: { Limits: { MemoryBytes: settings.memory! * MEBIBYTE } },
      Placement: { Constraints: constraints[member.role] ?? [], Platforms: [{ OS, Architecture }] },
      LogDriver: { Name: settings.logDriver, Options: settings.logOpts },
    },
  };
  const inputs: SwarmServiceInputs = {
    name: member.containerName,
    labels: site.labels,
    spec,
    login: loginOf(site),
  };
  return new SwarmService(
    "SwarmService",
    member.name,
    site,
    { ...inputs, run: undefined },
    {
      // Earlier versions created the services with Docker's plugin.
      aliases: [{ type: "docker:index/service:Service" }],
      ...opts,
    },
  );
}

function describeLogMount(site: Site) {
  const { type: Type, source: Source, target: Target } = describeLogVolume(site);
  const Labels = Object.fromEntries(site.labels.map(({ label, value }) => [label, value]));
  // dockerode's type also wants what Docker does not need.
  const mount: object = { Type, Source, Target, VolumeOptions: { Labels } };
  return mount as Deep<Docker.MountSettings>;
}

/** The login to the registry; secret. */
export function loginOf({ topology }: Site): pulumi.Output<Docker.AuthConfig> {
  const { server, username, password } = topology.registry!;
  return pulumi.secret({ serveraddress: server, username, password });
}
