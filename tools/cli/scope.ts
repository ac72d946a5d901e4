/** The scope of a command: the kinds of project that it supports, and what it may change there. */

/** The kinds of project, with their names in messages. tools/stack/kind.ts detects the kind of a project. */
export const KINDS = {
  lab: "the lab",
  compose: "a compose project",
  program: "a site in your Pulumi program",
  swarm: "a Swarm",
} as const;

export type Kind = keyof typeof KINDS;

export const ALL_KINDS = Object.keys(KINDS) as Kind[];

/** What a command may change, as `--help` words it. A command must not touch any other site, volume or container. */
export const TARGETS = {
  balancer: "what the balancer serves",
  nodes: "the site's nodes",
  spareBalancer: "a spare balancer that an update has left",
  site: "the site's containers, networks and images",
  volumes: "the site's volumes",
  settings: "the stack's settings",
  state: "the stack's state",
  files: "files that it writes",
  machine: "programs and base images on this machine",
  cluster: "your cluster in workshop/start",
  temporary: "containers that it creates for itself",
} as const;

export type Target = keyof typeof TARGETS;

/** A kind of project that a command refuses. */
interface Unsupported {
  /** Why, and what to do instead, as complete sentences. */
  instead: string;
}

export interface Scope {
  /** `independent` is for a command that does not use the project's site. */
  supports: Record<Kind, true | Unsupported> | "independent";
  /** Empty for a command that only reads. */
  touches: Target[];
}

export const EVERY_KIND = { lab: true, compose: true, program: true, swarm: true } as const;

/** What to do instead of running the command; undefined if the command supports this kind. */
export function findAlternative({ supports }: Scope, kind: Kind): string | undefined {
  const support = supports === "independent" || supports[kind];
  return support === true ? undefined : support.instead;
}

export const listUnsupported = (scope: Scope): Kind[] =>
  ALL_KINDS.filter((kind) => findAlternative(scope, kind) !== undefined);

/** @throws Error with what to do instead, if the command does not support this kind */
export function requireSupport(name: string, scope: Scope, kind: Kind): void {
  const instead = findAlternative(scope, kind);
  if (instead === undefined) return;
  throw new Error(`${name} does not support ${KINDS[kind]}, so nothing was changed. ${instead}`);
}

/** The lines of `--help` about the scope. */
export function formatScope(scope: Scope): string {
  const unsupported = listUnsupported(scope);
  const supported = ALL_KINDS.filter((kind) => !unsupported.includes(kind));
  const kinds = supported.map((kind) => KINDS[kind]).join(", ");
  const targets = scope.touches.map((target) => TARGETS[target]).join("; ");
  return [
    ...(scope.supports === "independent" ? [] : [`Supports: ${kinds}.`]),
    ...unsupported.map((kind) => `Not for ${KINDS[kind]}: ${findAlternative(scope, kind)}`),
    `May change: ${targets || "nothing"}.`,
  ].join("\n");
}
