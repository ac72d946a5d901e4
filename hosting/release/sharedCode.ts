/** Finds the services that share the build or the image of a service with nodes. */
import { isDeepStrictEqual } from "node:util";
import {
  countReplicas,
  imageOf,
  type ComposeModel,
  type ComposeProject,
  type Service,
} from "../compose/model";
import { findDatabaseFolder } from "../compose/sharedData";

/** The service with nodes whose code another service runs. A database follows no release, even with that image. */
export function findLeader({ model, nodeServices }: ComposeProject, name: string) {
  const service = model.services[name];
  const hasContainers = !nodeServices.includes(name) && countReplicas(service) !== 0;
  if (!hasContainers || findDatabaseFolder(model, name)) return undefined;
  return (
    nodeServices.find((other) => hasSameImage(model, name, other)) ??
    nodeServices.find((other) => hasSameDockerfile(service, model.services[other]))
  );
}

/** Whether one service could run the image of the other. */
export function hasSameImage(model: ComposeModel, a: string, b: string): boolean {
  const { services } = model;
  const nameImage = (name: string) => imageOf(model, name, services[name]).replace(/:latest$/, "");
  const { build } = services[a];
  return (
    nameImage(a) === nameImage(b) ||
    (build !== undefined && isDeepStrictEqual(build, services[b].build))
  );
}

/** The targets and the arguments may differ. */
const hasSameDockerfile = ({ build: a }: Service, { build: b }: Service) =>
  a !== undefined &&
  a.context === b?.context &&
  a.dockerfile === b.dockerfile &&
  a.dockerfile_inline === b.dockerfile_inline;
