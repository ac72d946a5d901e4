/** The own applications that web nodes run. */
import { describeComposeApp, openComposeFile } from "./compose/app";
import { listNeeded } from "./compose/model";
import { describeWebService } from "./compose/nodeModel";
import { withoutReplaced } from "./frontProxy/detect";
import { findComposeFile } from "./compose/read";
import { readRolloutHints } from "./compose/rolloutHints";
import { countCopies } from "./compose/stopped";
import { LOGGING } from "../lib/engine/containerPlan";
import { ANY_HEALTH, chooseHealth, readApp, type App } from "../lib/plan/app";
import type { Backend } from "../lib/plan/topology";
import { refusal, type LabConfig } from "../lib/settings/labConfig";
import { configOf } from "../lib/settings/serviceSettings";
import { refuse } from "../lib/settings/refuseIfAny";

/** A service that nodes run, with the configuration as it is for them. */
export type Part = Pick<Backend, "config" | "app">;

/**
 * Describes the configured application: first the service that visitors open, then those to which `routes` leads. Of these,
 * the ones that others need come first, because an update replaces them first.
 *
 * @throws pulumi.RunError if its folder has no Dockerfile, or if its compose file cannot be used
 */
export function readApps(config: LabConfig): [main: Part, ...others: Part[]] {
  const file = findComposeFile(config.app);
  const names = Object.keys(config.routes);
  if (!file && names.length > 0) {
    refuse(
      refusal(config, "routes", "nothing without a compose file, which describes the services"),
    );
  }
  if (!file) return [{ config, app: describeAlone(config, readApp(config)) }];
  const opened = openComposeFile(file, config.appProject);
  const { services } = opened.model;
  const main = { config, app: readComposeApp(config, opened, false) };
  const { rivals = {}, service } = main.app.compose!;
  const possible = Object.keys(services).filter((name) => name !== service && !(name in rivals));
  if (!names.every((name) => possible.includes(name))) {
    refuse(refusal(config, "routes", `services among ${possible.join(", ")}`));
  }
  main.app.compose!.warnings.push(
    ...possible
      .filter((name) => !names.includes(name) && config.appEnv[name]?.startsWith("{"))
      .map(
        (name) =>
          `appEnv.${name}: ${name} has no route, so ${service} gets a variable with this name; ` +
          `to remove it: npx pulumi config rm --path appEnv.${name}`,
      ),
  );
  const model = withoutReplaced(opened.model, rivals);
  const countNeeded = (name: string) => listNeeded(model, name).length;
  const others = names
    .sort((a, b) => countNeeded(a) - countNeeded(b))
    .map((name) => {
      const own = configOf(config, name, countCopies(services[name]) || 1);
      return { config: own, app: readComposeApp(own, { ...opened, model }, true) };
    });
  return [main, ...others];
}

/**
 * An application whose image another resource of the user's program provides.
 *
 * @param paths where the nodes have volumes
 */
export const readImage = (config: LabConfig, paths: string[]): Part => {
  const version = {
    port: config.appPort,
    hasAgent: false,
    health: chooseHealth(config, ANY_HEALTH),
  };
  return { config, app: describeAlone(config, readApp(config, version), paths) };
};

/** Adds the nodes of an application that has only a Dockerfile, as Docker Compose runs them. */
function describeAlone(config: LabConfig, app: App, paths: string[] = []): App {
  // Those on the lab's base image run as in the lab.
  if (app.hasAgent) return app;
  // Compose allows no dots. No prefix has three underscores in a row, so two sites never share a project.
  const name = `${config.namePrefix.replaceAll(".", "___")}lab-webapp`;
  const mounts = paths.map((target, i) => ({ type: "volume", source: `data${i}`, target }));
  const web = {
    logging: LOGGING,
    // A volume of the image belongs to one node, so two may run at the same time.
    ...(mounts.length === 0 && { deploy: { update_config: { order: "start-first" } } }),
    ...(mounts.length > 0 && { volumes: mounts }),
  };
  const volumes = Object.fromEntries(paths.map((path, i) => [`data${i}`, { name: path }]));
  const wanted = { ...config, appEnv: app.env };
  const model = { name, services: { web }, volumes };
  const node = describeWebService(model, "web", wanted, {});
  return { ...app, node, rollout: readRolloutHints(node) };
}

function readComposeApp(
  config: LabConfig,
  file: ReturnType<typeof openComposeFile>,
  isOther: boolean,
): App {
  const { appSecrets: secrets, rollback } = config;
  const { app: compose, node } = describeComposeApp(file, config, isOther);
  const health = chooseHealth(config, ANY_HEALTH);
  const { port } = compose;
  const rollout = readRolloutHints(node);
  return { compose, node, rollout, hasAgent: false, port, health, env: {}, secrets, ...rollback };
}
