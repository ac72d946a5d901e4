import type Docker from "dockerode";

/**
 * The name of a container on its engine. The engine also lists the container's link aliases, as `/OTHER/ALIAS`. A dead
 * container can have no name, and is then identified by its id.
 */
export const nameOf = ({ Id, Names }: Pick<Docker.ContainerInfo, "Id" | "Names">) =>
  Names.find((name) => name.lastIndexOf("/") === 0)?.slice(1) ?? Id;

/** The prefix of a site's container names, derived from the name of its network. */
export const prefixOf = (network: string) => network.replace(/heig$/, "");
