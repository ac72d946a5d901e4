/** What the first deployment would change in a service. The results name keys but no values, which can be secrets. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { toMountPath } from "../compose/anonymousVolumes";
import { toRelativeBuild } from "../compose/clones";
import { omit, type ComposeModel, type Service } from "../compose/model";
import { toRealPath } from "./invocation";

const nameVariable = (name: string) => `environment.${name}`;
const nameMount = (target: string) => `the mount at ${toMountPath(target)}`;

interface Project {
  model: ComposeModel;
  folder: string;
}

/** Compares a service in two models that the same Docker Compose has read. */
export function compareModels(last: Project, next: Project, service: string): string[] {
  const before = flattenService(last.model, service);
  const after = flattenService(next.model, service);
  // Another checkout of the project builds from its own folder.
  const lastBuild = relativeBuildOf(last, service);
  const nextBuild = relativeBuildOf(next, service);
  if (isDeepStrictEqual(lastBuild, nextBuild)) before.build = after.build;
  return Object.keys({ ...before, ...after }).filter(
    (key) => !key.startsWith("x-") && !isDeepStrictEqual(before[key], after[key]),
  );
}

function relativeBuildOf({ folder, model }: Project, service: string) {
  const { build } = model.services[service];
  return build && toRelativeBuild(build, folder);
}

/** The keys that affect a service's containers, with the top-level definitions to which they refer. */
function flattenService(model: ComposeModel, name: string): Record<string, unknown> {
  const { environment = {}, networks = {}, volumes = [], ...service } = model.services[name];
  const keys: Record<string, unknown> = omit(service, "develop", "profiles", "pull_policy");
  for (const [variable, value] of Object.entries(environment)) keys[nameVariable(variable)] = value;
  for (const mount of volumes) {
    keys[nameMount(mount.target)] = [mount, model.volumes?.[mount.source ?? ""]];
  }
  keys.networks = Object.entries(networks).map(([key, use]) => [use, model.networks?.[key]]);
  for (const kind of ["configs", "secrets"] as const) {
    keys[kind] = service[kind]?.map((use) => [use, model[kind]?.[use.source]]);
  }
  return keys;
}

type Container = Docker.ContainerInspectInfo;

/** The container's values of the variables that the service sets to something else. */
function listChangedVariables({ Config }: Container, { environment = {} }: Service) {
  return Object.entries(environment).flatMap(([name, wanted]) => {
    const value = Config.Env?.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
    return value === undefined || value === `${wanted ?? ""}` ? [] : { name, value };
  });
}

/** Compose adds these to each container if the Docker client's configuration has `proxies`. */
const PROXY_VARIABLE = /^(all|ftp|https?|no)_proxy$/i;

/**
 * The variables that a service changes, and those that it no longer sets, as after the loss of a line in an env file.
 *
 * @param ofImage the entries `NAME=VALUE` of the container's image; undefined if that image is gone
 */
export function compareVariables(
  container: Container,
  service: Service,
  ofImage: string[] | undefined,
): string[] {
  const changed = listChangedVariables(container, service).map(({ name }) => name);
  const dropped = (container.Config.Env ?? [])
    .filter((entry) => ofImage !== undefined && !ofImage.includes(entry))
    .map((entry) => entry.split("=")[0])
    .filter((name) => !(name in (service.environment ?? {})) && !PROXY_VARIABLE.test(name));
  return [...changed, ...dropped].map(nameVariable);
}

/** docker-compose 1 has kept a `$` in an env file, whereas Docker Compose 2 substitutes a variable for it. */
export const listChangedWithDollar = (container: Container, service: Service): string[] =>
  listChangedVariables(container, service)
    .filter(({ value }) => value.includes("$"))
    .map(({ name }) => name);

/**
 * Compares only what both a container and the model have. A container also has the variables and volumes of its image,
 * and users add variables and volumes to prepare for the switch.
 */
export function compareContainer(
  container: Container,
  model: ComposeModel,
  service: string,
): string[] {
  const { Config, HostConfig, Mounts } = container;
  const definition = model.services[service];
  const { build, image, volumes = [] } = definition;
  const keys = listChangedVariables(container, definition).map(({ name }) => nameVariable(name));
  // In a virtual machine, the engine mounts another path than the one that Compose has requested.
  const requested = [
    ...(HostConfig.Binds ?? []).map((bind) => bind.split(":", 2).join(":")),
    ...(HostConfig.Mounts ?? []).map(({ Source, Target }) => `${Source}:${Target}`),
  ];
  for (const { source, target, type } of volumes) {
    const mount = Mounts.find(({ Destination }) => Destination === toMountPath(target));
    if (!mount || !source) continue;
    const isSame =
      type === "volume"
        ? mount.Name === model.volumes![source].name
        : requested.includes(`${source}:${target}`) ||
          toRealPath(mount.Source) === toRealPath(source);
    if (!isSame) keys.push(nameMount(target));
  }
  if (image && !build && toShortName(image) !== toShortName(Config.Image)) keys.push("image");
  return keys;
}

const toShortName = (image: string) => image.replace(/^docker\.io\/(library\/)?|:latest$/g, "");
