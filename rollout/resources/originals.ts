/** The original containers, which the user's `docker compose up` has started. */
import type { Unwrap } from "@pulumi/pulumi";
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import {
  DEFAULT_GRACE_SECONDS,
  runHooks,
  startAgain,
  type LifecycleOptions,
} from "../../lib/engine/lifecycle";
import { reloadProxy } from "../../lib/engine/reloadProxy";
import { BALANCER_NAME, RELAY_NAME } from "../../lib/plan/topology";
import { toWarnOptions, type Context } from "../../lib/provider/resourceType";
import {
  readySecondsOf,
  containerNameOf,
  type MigrationInputs,
  type StepProperties,
} from "../inputs";
import {
  awaitPath,
  explainUnconfirmed,
  findBroken,
  listProxyContainers,
  tryPath,
} from "../visitorPath";
import { finishAll } from "./containers";
import { probeNodes } from "./health/probe";
import type { Originals } from "./stage";

/** Names of the stopped containers whose restart policy was `always`. */
const restartedAlways = new Set<string>();

export function connectOriginals(
  step: StepProperties & Unwrap<MigrationInputs>,
  context: Context,
): Originals {
  const { __health: health, __probeImage: image = "", __suffix: suffix } = step;
  const { __path: path = { project: "", proxies: [] }, balancer } = step;
  const docker = connectDocker();
  const options = { hooks: step.__hooks, ...toWarnOptions(context) };
  const isRunning = async (name: string) =>
    (await docker.getContainer(name).inspect().catch(ignoreNotFound))?.State.Running ?? false;
  return {
    probe(nodes, ids, isSiteDown) {
      const readySeconds = readySecondsOf(step, context);
      const limits = isSiteDown && { mayReject: true, seconds: readySeconds };
      return probeNodes({ nodes, health }, { ids, image, ...limits }, context);
    },

    visit: () => tryPath(path, { image }),

    async confirm(before) {
      const after = await awaitPath(path, { image, balancer }, before, context.signal);
      const broken = findBroken(path, before, after);
      if (broken) throw new Error(broken);
      const reason = explainUnconfirmed(path, after);
      if (reason)
        context.log("warning", `open the site to check that visitors reach it: ${reason}`);
    },

    async stop(names) {
      await finishAll(names.map((name) => stop(name, options)));
    },

    async restore(names) {
      // The relay holds the service's host names and its other ports. None of these containers has open requests.
      const portHolders = suffix ? [RELAY_NAME + suffix] : [BALANCER_NAME, RELAY_NAME];
      const releasePorts = async (name: string) => {
        if (await isRunning(name)) await docker.getContainer(name).stop({ t: 0 });
      };
      await finishAll(portHolders.map((name) => releasePorts(containerNameOf(step, name))));
      const start = async (name: string) => {
        const container = docker.getContainer(name);
        if (!(await isRunning(name))) await startAgain(container, options);
        if (restartedAlways.delete(name)) {
          await container.update({ RestartPolicy: { Name: "always" } });
        }
      };
      // nginx resolves the application's name only when it starts or reloads, and exits if it cannot.
      const proxies = await Promise.all(
        path.proxies.map((proxy) => listProxyContainers(path, proxy)),
      );
      const proxyNames = proxies.flat().map(nameOf);
      await finishAll(names.filter((name) => !proxyNames.includes(name)).map(start));
      await finishAll(names.filter((name) => proxyNames.includes(name)).map(start));
      const kept = proxyNames.filter((name) => !names.includes(name));
      await Promise.all(kept.map((name) => reloadProxy(name, toWarnOptions(context))));
    },

    async listRunning(names) {
      const running = await Promise.all(names.map(isRunning));
      return names.filter((_, i) => running[i]);
    },
  };
}

/** @returns whether the restart policy was `always` */
export async function keepStoppedAfterReboot(container: Docker.Container): Promise<boolean> {
  const { HostConfig } = await container.inspect();
  if (HostConfig.RestartPolicy?.Name !== "always") return false;
  await container.update({ RestartPolicy: { Name: "unless-stopped" } });
  return true;
}

/** Stops a container with its whole grace period, and so that it stays stopped, even after a reboot. */
async function stop(name: string, options: LifecycleOptions): Promise<void> {
  const container = connectDocker().getContainer(name);
  const { Config } = await container.inspect();
  if (await keepStoppedAfterReboot(container)) restartedAlways.add(name);
  await runHooks(container, "pre_stop", options);
  const { StopTimeout = DEFAULT_GRACE_SECONDS } = Config as { StopTimeout?: number };
  await container.stop({ t: StopTimeout });
}
