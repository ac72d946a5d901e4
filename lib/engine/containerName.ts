import type Docker from "dockerode";
import { PREVIOUS } from "./labels";

/**
 * The name of a container on its engine. The engine also lists the container's link aliases, as `/OTHER/ALIAS`. A dead
 * container can have no name, and is then identified by its id.
 */
export const nameOf = ({ Id, Names }: Pick<Docker.ContainerInfo, "Id" | "Names">) =>
  Names.find((name) => name.lastIndexOf("/") === 0)?.slice(1) ?? Id;

/**
 * The `namePrefix` with which a site was deployed. The setting can have changed since, and only names record its value.
 *
 * @param nameInSite the same name without the prefix, such as `NETWORK_NAME`
 */
export const prefixOf = (nameOnEngine: string, nameInSite: string) =>
  nameOnEngine.endsWith(nameInSite) ? nameOnEngine.slice(0, -nameInSite.length) : nameOnEngine;

/**
 * The name that a parked container had before. Docker cannot change labels, so only its name says that it is parked.
 *
 * @returns undefined if the container is not parked
 */
export const findNameBeforeParking = (name: string) =>
  name.endsWith(PREVIOUS) ? name.slice(0, -PREVIOUS.length) : undefined;

/** The id of a container as `docker ps` shows it. */
export const toShortContainerId = (id: string) => id.slice(0, 12);
