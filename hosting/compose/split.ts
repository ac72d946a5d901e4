/** Divides a project between the nodes and Compose. */
import { listNeeded, omit, type ComposeModel, type Service } from "./model";

export interface Split {
  /** The services that nodes run, what they need, and everything that does not need them. */
  before: ComposeModel;
  /** Services that need one of the nodes' services, such as a worker or a proxy; undefined if there are none. */
  after?: ComposeModel;
}

/** @param ofNodes names of the services that nodes run */
export function splitProject(model: ComposeModel, ofNodes: string[]): Split {
  const needsNodes = (name: string) =>
    !ofNodes.includes(name) && listNeeded(model, name).some((it) => ofNodes.includes(it));
  const choose = (isChosen: (name: string) => boolean): ComposeModel => ({
    ...model,
    services: Object.fromEntries(
      Object.entries(model.services)
        .filter(([name]) => isChosen(name))
        .map(([name, service]) => [
          name,
          keepNeeds(service, (needed) => isChosen(needed) && !ofNodes.includes(needed)),
        ]),
    ),
  });
  const after = choose(needsNodes);
  return {
    before: choose((name) => !needsNodes(name)),
    ...(Object.keys(after.services).length > 0 && { after }),
  };
}

/** The model with which `docker compose start` starts some services in their order, and none of the others that they need. */
export function selectForStart(model: ComposeModel, names: string[]): ComposeModel {
  const services = names.map((name) => {
    // Compose derives dependencies from these keys. They only matter when it creates a container.
    const service = omit(model.services[name], "ipc", "network_mode", "pid", "volumes_from");
    return [name, keepNeeds(service, (needed) => names.includes(needed))] as const;
  });
  return { ...model, services: Object.fromEntries(services) };
}

/** Compose refuses a service that needs an unknown one. Its profiles are active, or it would not be in the model. */
function keepNeeds(service: Service, isKept: (name: string) => boolean): Service {
  const needs = Object.entries(service.depends_on ?? {}).filter(([name]) => isKept(name));
  const links = service.links?.filter((link) => isKept(link.split(":", 1)[0])) ?? [];
  return {
    ...omit(service, "profiles", "depends_on", "links"),
    ...(needs.length > 0 && { depends_on: Object.fromEntries(needs) }),
    ...(links.length > 0 && { links }),
  };
}

/**
 * The web service without containers. Compose creates its networks and volumes, and waits for the services that it needs.
 * `deploy` must be absent, because Compose does not wait for a service with 0 replicas.
 */
export const withoutContainers = (service: Service): Service => {
  const { image, build, networks, volumes, depends_on, platform, pull_policy } = service;
  const pull = { ...(platform && { platform }), ...(pull_policy && { pull_policy }) };
  return { image, build, networks, volumes, depends_on, ...(!build && pull), scale: 0 };
};
