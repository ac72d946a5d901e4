/** Finds edited arguments of containers that Docker would refuse only after the update has removed the old containers. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { UNKNOWN } from "../provider/resourceType";
import { formatSet } from "../settings/hints";
import { ALL_IPV4, formatHostPort } from "../settings/publishAddress";
import { collides } from "./host";

/** The arguments of a container. A value that comes from another resource is `UNKNOWN`, at any depth. */
export type KnownArgs = pulumi.Unwrap<docker.ContainerArgs>;

/** The checks run before the program declares the container, so they cannot wait for other resources. */
export const withoutOutputs = (args: docker.ContainerArgs) => replaceOutputs(args) as KnownArgs;

function replaceOutputs(value: unknown): unknown {
  if (pulumi.Output.isInstance(value) || value instanceof Promise) return UNKNOWN;
  if (Array.isArray(value)) return value.map(replaceOutputs);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).filter(([, part]) => part !== undefined && part !== null);
  return Object.fromEntries(entries.map(([name, part]) => [name, replaceOutputs(part)]));
}

function listHostPorts({ name, ports }: KnownArgs) {
  return (Array.isArray(ports) ? ports : []).flatMap(({ external, ip, protocol }) => {
    const isKnown = typeof external === "number" && ip !== UNKNOWN && protocol !== UNKNOWN;
    // With 0, Docker chooses a free port.
    if (!isKnown || external === 0) return [];
    return { name, port: external, ip: ip || ALL_IPV4, protocol: protocol || "tcp" };
  });
}

/** Finds a host port that is published twice, by one of these containers or by two. */
export function findSharedHostPort(containers: KnownArgs[]): string | undefined {
  const ports = containers.flatMap(listHostPorts);
  for (const [index, second] of ports.entries()) {
    const first = ports
      .slice(0, index)
      .find((other) => other.protocol === second.protocol && collides(other, second));
    if (!first) continue;
    const port = `the host port ${formatHostPort(second.ip, second.port)}/${second.protocol}`;
    return first.name === second.name
      ? `${first.name} publishes ${port} twice; give each entry of \`ports\` its own \`external\``
      : `${first.name} and ${second.name} both publish ${port}; give each node its own \`external\`, or leave that out, and Docker chooses a free port`;
  }
  return undefined;
}

/** `memorySwap` is the limit of memory plus swap; -1 means none. */
export function findMemoryProblem({ memory, memorySwap, name }: KnownArgs): string | undefined {
  if (typeof memory !== "number" || typeof memorySwap !== "number") return undefined;
  if (memorySwap <= 0 || memory <= memorySwap) return undefined;
  return (
    `${name} has \`memory: ${memory}\`, expected at most its \`memorySwap\` of ${memorySwap}; ` +
    `raise that too, or remove \`memory\` and run: ${formatSet("nodeMemory", memory)}`
  );
}
