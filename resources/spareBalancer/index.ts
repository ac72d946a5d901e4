/** `lab:index:SpareBalancer`; see components/spareBalancer.ts. */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { collides } from "../../lib/checks/host";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import type { PublishedPort } from "../../lib/engine/containerPlan";
import { heldTagOf } from "../../lib/engine/imageStore";
import { forceRemoveTag } from "../../lib/engine/removeImage";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { BALANCER_NAME } from "../../lib/plan/topology";
import { findInvalidArgument } from "../../lib/provider/containers/container";
import {
  containerCheckAndDiff,
  withDefaults,
  type Inputs,
} from "../../lib/provider/containers/properties";
import { diffParts, listReplaced } from "../../lib/provider/diff";
import { isUnknown, type Context, type ResourceType } from "../../lib/provider/resourceType";
import { ALL_IPV4 } from "../../lib/settings/publishAddress";
import type { UploadedFile } from "../../lib/state/stackState";
import { compareNames } from "../../lib/text/compareNames";
import { formatList } from "../../lib/text/formatList";
import { explainVisitorCheck, findChangedCheck } from "../../rollout/resources/health/visitorCheck";
import { progressOf } from "../../rollout/resources/progress";
import { awaitRecovery } from "./busy";
import { findDoubt } from "./doubts";
import { inheritArgs, readUnexplainedUploads } from "./inherit";
import { SPARE_SUFFIX } from "./isolate";
import { readPushed } from "./pushed";
import { isHaproxyRunning, runSpare } from "./run";

/** What haproxy.cfg needs. */
export interface SpareConfig {
  declaration: Declaration;
  /** Certificate and key for HTTPS, PEM; secret. */
  tlsCertificate?: string;
  /** Container id of each node. */
  nodes: Record<string, string>;
  /** Time limit of one spare balancer. */
  timeoutSeconds: number;
}

export interface SpareBalancerInputs {
  /** The arguments of the balancer's container. */
  __container: Inputs;
  /** The host ports from the settings. The program has checked them, and the shared proxy may still hold some. */
  __plannedPorts: PublishedPort[];
  __config: SpareConfig;
  /** The files that were uploaded into the running balancer, also by a resource transform. */
  __uploaded?: UploadedFile[];
}

/** Scaling and releases change none of these values. */
function toCompared({ __config: config, __container }: SpareBalancerInputs) {
  // Before Pulumi replaces the network, it asks for a diff in which whole inputs are unknown.
  if (isUnknown(config)) return { __container, __config: config };
  const { settings, template } = config.declaration;
  return { __container, __config: [template, settings.ownLines] };
}

export const spareBalancer: ResourceType<SpareBalancerInputs, { done: string }> = {
  diff: (last, news) => diffParts(["__container", "__config"], toCompared(last), toCompared(news)),

  bookkeeping: { inputs: [], action: "check a changed balancer on a spare balancer" },

  async apply(news, context, last) {
    const name = news.__container.name!;
    const progress = progressOf(name);
    const running = await connectDocker().getContainer(name).inspect().catch(ignoreNotFound);
    // Pulumi would delete the balancer before the provider notices this, whatever a spare balancer does.
    const problem = running && findInvalidArgument(news.__container);
    if (problem) throw new Error(`${problem}\nSo ${name} and its haproxy.cfg stay as they are.`);
    if (running) void progress?.enter("balancer");
    // A balancer that does not serve has nothing to lose, and the change may be its repair.
    if (running?.State.Status === "running" && (await isHaproxyRunning(running.Id, context))) {
      const { timeoutSeconds } = news.__config;
      await checkChange(news, running, { ...context, timeoutSeconds }, last);
    }
    // A refused change still needs this tag for its next attempt.
    await forceRemoveTag(heldTagOf(name));
    if (running && (!last || needsReplacement(last.__container, news.__container))) {
      await progress?.enter("balancer", { [BALANCER_NAME]: "replacing" });
    }
    return { done: randomUUID() };
  },
};

/** @throws Error if the spare balancer fails because of the change */
async function checkChange(
  news: SpareBalancerInputs,
  running: Docker.ContainerInspectInfo,
  context: Context,
  last?: SpareBalancerInputs,
): Promise<void> {
  const { declaration, nodes, tlsCertificate } = news.__config;
  const declared = news.__container;
  const { name } = declared;
  const lastArgs = last?.__container ?? guessLastArgs(declared, running);
  const imageEnvs = (await readImageEnvs(running.Image)) ?? (await readImageEnvs(declared.image));
  const uploads = await readUnexplainedUploads(
    news.__uploaded ?? [],
    [declared, lastArgs],
    running,
  );
  const balancer = { info: running, imageEnvs: imageEnvs ?? [], uploads };

  const args = {
    ...inheritArgs(declared, lastArgs, balancer),
    ports: listAddedPorts(news, running),
  };
  const candidate = { args, declaration, tlsCertificate };
  context.log("info", `checking the change on ${name}${SPARE_SUFFIX}`, true);
  const runningArgs = inheritArgs(lastArgs, lastArgs, balancer);
  const isReplaced = last
    ? needsReplacement(lastArgs, declared)
    : lastArgs.image !== declared.image;
  const attempt = async () => {
    const failure = await runSpare(candidate, running, context);
    const check = failure && { candidate, failure, running, runningArgs, isReplaced };
    return { failure, doubt: check && (await findDoubt(check, context)) };
  };
  const first = await attempt();
  // One long request can stall a node for both balancers. If the new check has blocked it instead, that happens again.
  const stalled = first.doubt ? [] : (first.failure?.timedOut ?? []);
  const isRepeated = stalled.length > 0 && (await awaitRecovery(stalled, running.Id, context));
  const { failure, doubt } = isRepeated ? await attempt() : first;
  if (!failure) return;
  if (doubt) {
    const warning = `the change fails on a spare balancer, but is deployed anyway, because ${doubt}.`;
    context.log("warning", `${warning}\n${failure.cause}`);
    return;
  }
  const lines = [
    `the change fails on a spare balancer, so ${name} and its haproxy.cfg stay as they are.`,
    failure.cause,
  ];
  if (failure.stage === "nodes") {
    lines.push("Compare the lines `server` and `http-check` in: npx pulumi preview --diff");
  }
  if (failure.node) {
    const passed = (await readPushed(running))?.settings;
    const newCheck = findChangedCheck(failure.node, declaration.settings, passed);
    if (newCheck) lines.push(...explainVisitorCheck(failure.node, newCheck, failure.cause));
  }
  const replaced = listReplaced(last?.__config.nodes ?? {}, nodes).sort(compareNames);
  if (replaced.length > 0) lines.push(`${formatList(replaced)} already got the new version.`);
  progressOf(name!)?.fail("failed", lines[0]);
  throw new Error(lines.join("\n"));
}

/** A state that predates this resource does not say which arguments the running balancer had. */
function guessLastArgs(declared: Inputs, { Config, State }: Docker.ContainerInspectInfo): Inputs {
  const { healthcheck, hostname, name, uploads, wait, waitTimeout } = declared;
  const args = { hostname, image: Config.Image, name, uploads };
  const isSameCheck =
    !healthcheck || isDeepStrictEqual(healthcheck.tests, Config.Healthcheck?.Test);
  // A copy then shows whether a spare balancer can pass that Docker health check at all.
  const passesCheck = isSameCheck && State.Health?.Status === "healthy";
  return passesCheck ? { ...args, healthcheck, wait, waitTimeout } : args;
}

async function readImageEnvs(image: string): Promise<string[] | undefined> {
  const details = await connectDocker().getImage(image).inspect().catch(ignoreNotFound);
  return details?.Config.Env;
}

function needsReplacement(last: Inputs, next: Inputs): boolean {
  const changes = containerCheckAndDiff.diff(last, withDefaults(next));
  return Object.values(changes).some((kind) => kind.endsWith("-replace"));
}

/** The host ports that a user has added. The spare balancer reserves them, to find out whether they are free. */
function listAddedPorts(
  { __container: { ports = [] }, __plannedPorts: planned }: SpareBalancerInputs,
  { HostConfig }: Docker.ContainerInspectInfo,
): Inputs["ports"] {
  const known = planned.map(({ external, ip }) => ({ ip, port: external, protocol: "tcp" }));
  for (const [key, bindings] of Object.entries((HostConfig.PortBindings ?? {}) as Docker.PortMap)) {
    const [, protocol] = key.split("/");
    for (const { HostIp, HostPort } of bindings) {
      known.push({ ip: HostIp || ALL_IPV4, port: Number(HostPort), protocol });
    }
  }
  return ports.filter(
    ({ external: port, ip = ALL_IPV4, protocol = "tcp" }) =>
      port && !known.some((other) => other.protocol === protocol && collides(other, { ip, port })),
  );
}
