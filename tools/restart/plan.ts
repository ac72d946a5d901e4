/** Decides what `restart` restarts. Pure functions. */
import type { ComposeProject } from "../../hosting/compose/model";
import { selectReplicas, type Replica } from "../../hosting/compose/replicas";
import type { Project } from "../../hosting/release/project";
import { mayBeJob } from "../../hosting/release/roles";
import { parseUrn } from "../../lib/provider/protocol";
import { suffixOf } from "../../lib/settings/nodeName";
import type { StackState } from "../../lib/state/stackState";
import { UsageError } from "../cli/usageError";

export interface RestartPlan {
  /** The services whose containers are restarted, in this order. */
  services: string[];
  /** The services whose nodes are replaced after that; see `suffixOf`. */
  suffixes: string[];
}

/**
 * Docker Compose also restarts the services that have `restart: true` for this one in their `depends_on`. As in a release,
 * that ends at a service with nodes, which stays reachable.
 */
function listRestartedWith(name: string, project: ComposeProject): string[] {
  if (project.nodeServices.includes(name)) return [name];
  const { services } = project.model;
  const dependents = Object.keys(services).filter(
    (other) => services[other].depends_on?.[name]?.restart,
  );
  const all = [name, ...dependents.flatMap((other) => listRestartedWith(other, project))];
  // A service that depends on several of them comes after the last one.
  return all.filter((service, i) => all.lastIndexOf(service) === i);
}

/**
 * @param replicas the containers of the project's services
 * @throws UsageError for an unknown service, and for a job
 */
export function planServiceRestart(
  name: string,
  { model, nodeServices, roles }: Project,
  replicas: Replica[],
): RestartPlan {
  const toSuffix = (service: string) => (service === nodeServices[0] ? "" : `.${service}`);
  if (nodeServices.includes(name)) return { services: [], suffixes: [toSuffix(name)] };

  const isJob = (service: string) => {
    const own = selectReplicas(replicas, service);
    const isRunning = own.some(({ State }) => State.Running);
    return !roles[service].shouldRun || (!isRunning && mayBeJob(roles[service], own));
  };
  if (!Object.hasOwn(roles, name)) {
    const names = Object.keys(roles).filter(
      (other) => nodeServices.includes(other) || !isJob(other),
    );
    throw new UsageError(`SERVICE: got ${name}, expected one of: ${names.sort().join(", ")}`);
  }
  if (isJob(name)) {
    throw new UsageError(explainJob(name, roles[name].shouldRun, selectReplicas(replicas, name)));
  }
  const all = listRestartedWith(name, { model, nodeServices });
  return {
    services: all.filter((service) => !nodeServices.includes(service) && !isJob(service)),
    suffixes: all.filter((service) => nodeServices.includes(service)).map(toSuffix),
  };
}

function explainJob(name: string, isInDoubt: boolean, [replica]: Replica[]): string {
  const problem = `SERVICE: got ${name}, expected a service that keeps running.\n`;
  if (isInDoubt && replica) {
    return `${problem}It has exited, and may be a job. If it is none, run:\n  docker start ${replica.Name.slice(1)}`;
  }
  return `${problem}It is a job, which only a deployment runs.`;
}

/** The lab's nodes are containers of the Docker provider. */
const NODE_TYPES = ["docker:index/container:Container", "lab:index:ComposeNode"];
/** Such as `s1` and `api.1`. */
const NODE_NAME = /^(s|.+\.)\d+$/;
const ROLLOUT_TYPES = ["lab:index:RollingStep", "lab:index:SpareNodes"];

/**
 * The options that limit an update to the nodes and their rollout, and replace the nodes of these services. Pulumi
 * leaves every other resource as the state has it, so nothing is built, no job runs, and the history of versions stays.
 */
export function listTargetOptions({ resources }: StackState, suffixes: string[]): string[] {
  // These are patterns, because the state can lack a node after an interruption.
  const targets = [...NODE_TYPES, ...ROLLOUT_TYPES].map((type) => `**:WebApp$${type}::*`);
  targets.push("**lab:index:HaproxyConfig::*");
  const replaced = resources.filter(({ type, urn }) => {
    const { name } = parseUrn(urn);
    const isNode = NODE_TYPES.includes(type) && urn.includes(`:WebApp$${type}::`);
    return isNode && NODE_NAME.test(name) && suffixes.includes(suffixOf(name));
  });
  return [
    ...targets.flatMap((pattern) => ["--target", pattern]),
    ...replaced.flatMap(({ urn }) => ["--replace", urn]),
  ];
}
