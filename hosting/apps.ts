/** Reads the user's application: a folder with a Dockerfile, a compose file or an image. */
import * as pulumi from "@pulumi/pulumi";
import { buildComposeApp, openComposeFile } from "./compose/app";
import { imageProjectOf } from "./compose/volumeRecord";
import { countReplicas, listServiceDependencies } from "./compose/model";
import { buildSharedNodeModel } from "./compose/nodeModel";
import { withoutReplacedProxies } from "./frontProxy/detect";
import { findComposeFile } from "./compose/read";
import { readRolloutHints } from "./compose/rolloutHints";
import { LOGGING } from "../lib/engine/containerPlan";
import { DEFAULT_APP_HEALTH, chooseHealth, readApp, type App } from "../lib/plan/app";
import type { Backend } from "../lib/plan/topology";
import { formatInvalidSetting, isRollback, type LabConfig } from "../lib/settings/labConfig";
import { configOf } from "../lib/settings/serviceSettings";
import { refuse } from "../lib/settings/refuseIfAny";
import { formatUnset } from "../lib/settings/hints";
import type { StackState } from "../lib/state/stackState";
import { readDeployedProject } from "./release/record";
import { findDeployedProject } from "./state";

/** A service that runs on nodes, with the settings that apply to it. */
export type AppService = Pick<Backend, "config" | "app">;

/**
 * Like {@link readApps}. A rollback must work although a hurried fix has left a mistake in the compose file, so it then
 * uses the file as it was released. That is only a fallback, because users restore an earlier port in the file.
 */
export function readAppsForUpdate(
  config: LabConfig,
  state: StackState,
): ReturnType<typeof readApps> {
  const project = findDeployedProject(state);
  try {
    return readApps(config, project);
  } catch (error) {
    const canFallBack = config.rollback && project && error instanceof pulumi.RunError;
    const released = canFallBack && readDeployedProject(state, project)?.released;
    const file = findComposeFile(config.app);
    if (!released || !file) throw error;
    const mistake = error.message.replace(/^.*\n\s*/, "");
    const warning = `${mistake}\nThe rollback uses the compose file as it was last released.`;
    const [appService] = released.nodeServices;
    return buildApps(
      { ...config, appService },
      { file, model: released.model, warnings: [warning] },
    );
  }
}

/**
 * Reads the configured application: first the web service, then the services in `routes`. Among the routed services,
 * dependencies come before their dependents, because an update replaces them first.
 *
 * @param deployedProject see {@link openComposeFile}
 * @throws pulumi.RunError if the application's folder has no Dockerfile, or if its compose file cannot be used
 */
export function readApps(
  config: LabConfig,
  deployedProject?: string,
): [main: AppService, ...others: AppService[]] {
  const file = findComposeFile(config.app);
  if (!file && Object.keys(config.routes).length > 0) {
    refuse(
      formatInvalidSetting(
        config,
        "routes",
        "nothing without a compose file, which describes the services",
      ),
    );
  }
  if (!file) return [{ config, app: addNodeModel(config, readApp(config)) }];
  return buildApps(config, openComposeFile(file, config.appProject, deployedProject));
}

function buildApps(
  config: LabConfig,
  opened: ReturnType<typeof openComposeFile>,
): ReturnType<typeof readApps> {
  const names = Object.keys(config.routes);
  const { services } = opened.model;
  const main = { config, app: buildServiceApp(config, opened, false) };
  const { frontProxies = {}, service } = main.app.compose!;
  const routable = Object.keys(services).filter(
    (name) => name !== service && !(name in frontProxies),
  );
  if (!names.every((name) => routable.includes(name))) {
    refuse(formatInvalidSetting(config, "routes", `services among ${routable.join(", ")}`));
  }
  main.app.compose!.warnings.push(
    ...routable
      .filter((name) => !names.includes(name) && config.appEnv[name]?.startsWith("{"))
      .map(
        (name) =>
          `appEnv.${name}: ${name} has no route, so ${service} gets a variable with this name; ` +
          `to remove it: ${formatUnset(`appEnv.${name}`)}`,
      ),
  );
  const model = withoutReplacedProxies(opened.model, frontProxies);
  const countNeeded = (name: string) => listServiceDependencies(model, name).length;
  const others = names
    .sort((a, b) => countNeeded(a) - countNeeded(b))
    .map((name) => {
      const serviceConfig = configOf(config, name, countReplicas(services[name]) || 1);
      return {
        config: serviceConfig,
        app: buildServiceApp(serviceConfig, { ...opened, model }, true),
      };
    });
  return [main, ...others];
}

/**
 * Builds the application for an image that another resource of the user's Pulumi program provides.
 *
 * @param paths mount points of the nodes' volumes
 */
export const buildImageApp = (config: LabConfig, paths: string[]): AppService => {
  const version = {
    port: config.appPort,
    hasAgent: false,
    health: chooseHealth(config, DEFAULT_APP_HEALTH),
  };
  return { config, app: addNodeModel(config, readApp(config, version), paths) };
};

/** Adds the Compose model of the nodes to an application that has no compose file. */
function addNodeModel(config: LabConfig, app: App, paths: string[] = []): App {
  // Nodes that are built on the lab's base image run without Compose, as in the lab.
  if (app.hasAgent) return app;
  const name = imageProjectOf(config.namePrefix);
  const mounts = paths.map((target, i) => ({ type: "volume", source: `data${i}`, target }));
  const web = {
    logging: LOGGING,
    // Only the engine knows whether the image has a `VOLUME`, so checks/nodeVolumes.ts makes that exception.
    ...(mounts.length === 0 && { deploy: { update_config: { order: "start-first" } } }),
    ...(mounts.length > 0 && { volumes: mounts }),
  };
  const volumes = Object.fromEntries(paths.map((path, i) => [`data${i}`, { name: path }]));
  const nodeConfig = { ...config, appEnv: app.env };
  const model = { name, services: { web }, volumes };
  const node = buildSharedNodeModel(model, "web", nodeConfig, {});
  return { ...app, node, rollout: readRolloutHints(node) };
}

function buildServiceApp(
  config: LabConfig,
  file: ReturnType<typeof openComposeFile>,
  isRouted: boolean,
): App {
  const { appSecrets: secrets, rollback } = config;
  const { app: compose, node } = buildComposeApp(file, config, isRouted);
  const health = chooseHealth(config, DEFAULT_APP_HEALTH);
  const { port } = compose;
  const rollout = readRolloutHints(node);
  const app = { compose, node, rollout, hasAgent: false, port, health, env: {}, secrets };
  if (!rollback) return app;
  if (!isRollback(config)) return { ...app, ...rollback };

  // After `npx scaling-lab rollback`, the earlier version overrides the port and the health check, and adds its image.
  const source =
    "PORT" in config.appEnv ? "the compose file and the setting appEnv" : "the compose file";
  const currentPort = { source, ...(port !== rollback.port && { otherPort: port }) };
  return { ...app, ...rollback, currentPort };
}
