import { inspectReplicas, selectReplicas } from "../hosting/compose/replicas";
import { readDeployedProject } from "../hosting/release/record";
import type { HostingState } from "../hosting/state";
import { suffixOf } from "../lib/settings/nodeName";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { UsageError } from "./cli/usageError";
import { repair } from "./repair";
import { NodeRestart } from "./restart/nodes";
import { planServiceRestart } from "./restart/plan";
import { restartService } from "./restart/services";
import type { SiteInventory } from "./site/inventory";
import { findLab } from "./site/lab";
import { isLocked } from "./stack/lock";
import type { Stack } from "./stack/stack";

async function restart(stack: Stack, name: string | undefined, signal: AbortSignal) {
  // An update that was killed has left its lock. One that still runs ends this command here.
  if (isLocked(stack.name)) await repair(stack);
  const state = await stack.readState();
  const site = await findLab(stack);
  if (!state.release) {
    throw new Error(
      `the site has never been deployed completely; to do that, run: npx pulumi up --stack ${stack.name}`,
    );
  }
  if (name !== undefined) return restartByName(stack, state, site, name, signal);
  const suffixes = [...new Set(Object.keys(state.nodeIds ?? {}).map(suffixOf))];
  await new NodeRestart(stack, state, site, suffixes).run(signal);
  const manual = site.containers.filter(({ isSpare, origin }) => origin === "hand" && !isSpare);
  if (manual.length > 0) {
    console.log(
      `Not restarted, because manually added: ${manual.map(({ name }) => name).join(", ")}`,
    );
  }
}

async function restartByName(
  stack: Stack,
  state: HostingState,
  site: SiteInventory,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const container = site.containers.find((candidate) => candidate.name === name);
  if (container && !Object.hasOwn(state.services?.services ?? {}, name)) {
    throw new UsageError(
      `SERVICE: got ${name}, expected a service of a compose file.\n` +
        `To restart only this container, which cuts its open requests, run:\n  docker restart ${container.containerName}`,
    );
  }
  if (!state.services) {
    throw new UsageError(
      `SERVICE: got ${name}, expected nothing, because the site has no compose file`,
    );
  }
  const { project } = state.services;
  const { released } = readDeployedProject(await stack.readStateWithSecrets(), project)!;
  const replicas = await inspectReplicas(project);
  const { services, suffixes } = planServiceRestart(name, released, replicas);
  if (services.length > 0 && selectReplicas(replicas, name).length === 0) {
    throw new Error(
      `${name} has no container; create it with: npx pulumi up --stack ${stack.name}`,
    );
  }

  const nodes = suffixes.length > 0 ? new NodeRestart(stack, state, site, suffixes) : undefined;
  if (services.length > 0) await nodes?.check(signal);
  for (const service of services) {
    const awaitsHealth = nodes !== undefined || service !== services.at(-1);
    const restarts = selectReplicas(replicas, service).map((replica) =>
      restartService(replica, released, { awaitsHealth, signal }),
    );
    await Promise.all(restarts);
  }
  await nodes?.run(signal);
}

export default command({
  about: "Replaces the nodes with new containers of the version that serves.",
  details:
    "This is an ordinary rollout, but it builds nothing and runs no job. It refuses if settings, the compose file or " +
    "the template have changes that are not deployed. With SERVICE, it restarts only that service of the compose file. " +
    "A service without nodes is interrupted, as with `docker compose restart`.",
  supports: {
    ...EVERY_KIND,
    program: {
      instead:
        "To replace the nodes through a rollout, run: npx pulumi up --replace '**WebApp$**Node::*' --replace '**WebApp$**Container::*'",
    },
    swarm: {
      instead:
        "For each node's service in `docker service ls`, one after the other, run: docker service update --force NAME",
    },
  },
  touches: ["site", "state"],
  operands: "[SERVICE]",
  options: { stack: STACK },
  async run(_values, operands, { chooser, catchInterruptions }) {
    if (operands.length > 1) {
      throw new UsageError(`SERVICE: got ${operands.join(" ")}, expected one name`);
    }
    await restart(await chooser.choose(), operands[0], catchInterruptions());
  },
});
