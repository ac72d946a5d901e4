/** The part of Compose's normalized model that this program reads. All other keys stay as they are. */
import type { Hooks } from "../../lib/engine/lifecycle";

/** The output of `docker compose config --format json`, with `$$` unescaped. */
export interface ComposeModel {
  /** Name of the project, which prefixes the names of containers, volumes and networks. */
  name: string;
  services: Record<string, Service>;
  networks?: Record<string, NamedPart>;
  volumes?: Record<string, NamedPart>;
  secrets?: Record<string, FilePart>;
  configs?: Record<string, FilePart>;
  models?: Record<string, object>;
}

export interface Service extends Hooks {
  image?: string;
  build?: Build;
  command?: string[] | null;
  entrypoint?: string[] | null;
  environment?: Record<string, string | null>;
  ports?: Port[];
  expose?: (string | number)[];
  volumes?: Volume[];
  /** `volumes` plus the `VOLUME`s of the image, which `init` reads from the engine. */
  allVolumes?: Volume[];
  /** The TCP ports that the image exposes, which `init` reads from the engine or the Dockerfile. */
  imagePorts?: number[];
  tmpfs?: string[];
  networks?: Record<
    string,
    { aliases?: string[]; ipv4_address?: string; ipv6_address?: string } | null
  >;
  depends_on?: Record<string, { condition: string; required: boolean; restart?: boolean }>;
  labels?: Record<string, string>;
  hostname?: string;
  /** Such as `name=address`; older versions of Compose print a colon. */
  extra_hosts?: string[];
  links?: string[];
  external_links?: string[];
  network_mode?: string;
  ipc?: string;
  pid?: string;
  volumes_from?: string[];
  container_name?: string;
  platform?: string;
  pull_policy?: string;
  /** A program that provides the service instead of a container. */
  provider?: object;
  secrets?: FileReference[];
  configs?: FileReference[];
  deploy?: {
    replicas?: number;
    resources?: { limits?: object };
    restart_policy?: { condition?: string };
    update_config?: { order?: string };
  };
  [key: string]: unknown;
}

export interface Build {
  context: string;
  /** Relative to the context. */
  dockerfile?: string;
  args?: Record<string, string | null>;
  target?: string;
  dockerfile_inline?: string;
  additional_contexts?: Record<string, string>;
  [key: string]: unknown;
}

export interface Port {
  target: number;
  /** One port of the host or a range of them; absent for any free port. */
  published?: string;
  host_ip?: string;
  protocol?: string;
}

export interface Volume {
  type: string;
  /** Key of a volume or a path of the host; absent for an anonymous volume. */
  source?: string;
  target: string;
  read_only?: boolean;
  [key: string]: unknown;
}

/** A network or a volume. */
export interface NamedPart {
  name: string;
  external?: boolean;
  [key: string]: unknown;
}

/** A secret or a config, whose content is in a file, in a variable, or inline. */
export interface FilePart {
  name?: string;
  file?: string;
  environment?: string;
  content?: string;
  external?: boolean;
}

export interface FileReference {
  source: string;
  target?: string;
}

/** Compose escapes each `$` as `$$` in its output, because a single `$` starts a variable. */
export function parseModel(text: string): ComposeModel {
  const model = JSON.parse(text.replaceAll("$$", () => "$")) as ComposeModel;
  // `depends_on` can name services whose profile is not active.
  for (const { depends_on = {} } of Object.values(model.services)) {
    for (const name of Object.keys(depends_on)) {
      if (!model.services[name]) delete depends_on[name];
    }
  }
  return model;
}

/** Serializes a model for Compose, with `$` escaped again. */
export const printModel = (model: ComposeModel): string =>
  JSON.stringify(model).replaceAll("$", () => "$$");

/** A copy without some keys. */
export const omit = <T extends object, K extends keyof T>(value: T, ...keys: K[]): Omit<T, K> =>
  Object.fromEntries(
    Object.entries(value).filter(([key]) => !(keys as PropertyKey[]).includes(key)),
  ) as Omit<T, K>;

export const mapValues = <T, U>(parts: Record<string, T>, change: (part: T, key: string) => U) =>
  Object.fromEntries(Object.entries(parts).map(([key, part]) => [key, change(part, key)]));

/** The top-level sections that only Compose reads, such as `models`. Extensions (`x-`) have no effect. */
export const pickOtherSections = (model: ComposeModel): object => {
  const known = ["name", "services", "networks", "volumes", "secrets", "configs"];
  const parts = Object.entries(model).filter(([key]) => !known.includes(key) && !/^x-/.test(key));
  return Object.fromEntries(parts);
};

/** Names of the volumes that a project uses, but does not own. */
export const listExternalVolumes = ({ volumes = {} }: Pick<ComposeModel, "volumes">): string[] =>
  Object.values(volumes).flatMap(({ external, name }) => (external ? [name] : []));

/** The direct and transitive dependencies of a service. */
export function listServiceDependencies(
  { services }: Pick<ComposeModel, "services">,
  name: string,
): string[] {
  const dependencies = new Set<string>();
  const visit = (service: string) => {
    for (const needed of listDirectlyNeeded(services[service])) {
      if (dependencies.has(needed) || !(needed in services)) continue;
      dependencies.add(needed);
      visit(needed);
    }
  };
  visit(name);
  return [...dependencies];
}

const listDirectlyNeeded = ({ depends_on, links }: Service) => [
  ...Object.keys(depends_on ?? {}),
  ...(links ?? []).map((link) => link.split(":", 1)[0]),
];

/** Image that `docker compose` builds or starts for a service. */
export const imageOf = (
  { name }: Pick<ComposeModel, "name">,
  service: string,
  { image }: Service,
) => image ?? `${name}-${service}`;

/** The number of replicas that the compose file sets for a service, if any. */
export const countReplicas = ({ scale, deploy }: Service): number | undefined =>
  (scale as number | undefined) ?? deploy?.replicas;

export interface ComposeProject {
  model: ComposeModel;
  /** The services that nodes run; first the web service. */
  nodeServices: string[];
}
