/** Tells source code that the nodes run from a mount from files that they get through their image. */
import { join, matchesGlob, normalize, relative, resolve } from "node:path";
import { parseDockerfile, readDockerfile } from "../../lib/engine/dockerfile";
import { isWithin } from "../checks/mountedFiles";
import { hasTrackedFiles } from "../checks/writtenPaths";
import { readDockerfileOf } from "../compose/bases";
import type { Service } from "../compose/model";
import { isConfigMount } from "../compose/sharedData";

/** These files decide which packages the image has, even if they are mounted too. */
const PACKAGE_LISTS = [
  "**/{package.json,composer.json,Gemfile,go.mod,go.sum,pom.xml,build.gradle*,mix.exs}",
  "**/{requirements*.txt,requirements/*,pyproject.toml,setup.py,Pipfile}",
  "**/*{.lock,-lock.json,-lock.yaml}",
];

const listMounts = ({ volumes = [] }: Service) =>
  volumes.filter((volume) => volume.type === "bind" && !isConfigMount(volume));

/** A single mounted file is configuration, and has no tracked files in it. Without git, only the working directory counts. */
export function mountsSource(service: Service): boolean {
  const mounts = listMounts(service);
  if (mounts.length === 0) return false;
  const { instructions } = parseDockerfile(service.build ? readDockerfileOf(service.build) : "");
  const workdir = instructions.findLast(({ name }) => name === "WORKDIR")?.words[0];
  return mounts.some(({ source, target }) => target === workdir || hasTrackedFiles(source!));
}

/** Whether each service that has the file in its build context runs the mounted one. In doubt, it does not. */
export function isMountedSource(file: string, services: Service[]): boolean {
  const users = services.filter(({ build }) => build && isWithin(file, build.context));
  return users.length > 0 && users.every((service) => runsMounted(file, service));
}

function runsMounted(file: string, service: Service): boolean {
  const { context, dockerfile: name = "Dockerfile" } = service.build!;
  const dockerfile = resolve(context, name);
  const path = relative(context, file);
  const mount = listMounts(service).find(
    ({ source }) => source !== file && isWithin(file, source!),
  );
  if (!mount || file === dockerfile) return false;
  if (PACKAGE_LISTS.some((pattern) => matchesGlob(path, pattern))) return false;

  const { instructions } = parseDockerfile(readDockerfile(dockerfile));
  const placing = instructions.filter(({ name }) => ["ADD", "COPY", "WORKDIR"].includes(name));
  const destinations = placing
    .map(({ words }) => ({ sources: words.slice(0, -1).map(normalize), to: words.at(-1) ?? "" }))
    .filter(({ to }) => to.startsWith("/"));
  // Such as `COPY entrypoint.sh /usr/local/bin/`.
  const hasOtherCopy = destinations.some(
    ({ sources, to }) => sources.includes(path) && !isWithin(to, mount.target),
  );
  // A project can also be mounted beside the code that runs.
  const mounted = join(mount.target, relative(mount.source!, file));
  const hidesCode = destinations.some(({ to }) => to !== "/" && isWithin(mounted, to));
  return hidesCode && !hasOtherCopy;
}
