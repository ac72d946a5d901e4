/** What Pulumi's state records about a site. */
import type { ContainerArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { STACK_LABEL, type Label } from "../engine/labels";
import type { Declaration } from "../haproxy/protocol/declaration";
import type { ProxySettings } from "../haproxy/proxySettings";
import { readBuildArgs } from "../pulumi/internals/dockerOutputs";
import { findStateWriter, type DockerProvider } from "./dockerProvider";
import type { FileSources } from "./fileSources";
import { FORMAT_VERSION, PROVIDER_TYPE, refuseFormat } from "./format";
import { upgradeSite } from "./upgradeState";
import { isInSite, isUserResource } from "./userResources";
import type { RecordedRelease } from "./versions";

export interface StackState {
  /** Value of the id label on all of the site's objects on an engine; undefined before the first update. */
  labId?: string;
  /** Labels of the containers, services and networks, by name. */
  labels: Map<string, Label[]>;
  /** Mounts of the containers, by name. */
  mounts: Map<string, RecordedMount[]>;
  /** The files that were uploaded into the containers, by name. Available only inside the Pulumi program. */
  uploads: Map<string, UploadedFile[]>;
  /** Ids of all resources; for containers, networks and services, the engine's ids. Empty inside the Pulumi program. */
  ids: Set<string>;
  /** Id of the site's network. */
  network?: string;
  /** haproxy.cfg as HAProxy last accepted it. */
  haproxyConfig?: string;
  /** The settings of haproxy.cfg. */
  proxy?: ProxySettings;
  /** The nodes' container ids when haproxy.cfg was last applied, by node name. */
  nodeIds?: Record<string, string>;
  /** How long the released version took to start, ms, by the name of each service's first node. */
  startTimes?: Record<string, number>;
  /** The template of haproxy.cfg. */
  template?: string;
  /** Whether a user had edited that template. Older states do not say. */
  isTemplateEdited?: boolean;
  /** The files from which the last update built its images. Available only inside the Pulumi program. */
  fileSources?: FileSources;
  /** Name of the site's component; undefined for the lab's program. */
  site?: string;
  /** The version of the application that served after the last successful update. */
  release?: RecordedRelease;
  /** Whether that update had the setting `rollback`. */
  wasRollback?: boolean;
  /** Tagged names of the images that the last update built, with the base image last. */
  images: string[];
  /** The build arguments of these images, by name. Available only inside the Pulumi program. */
  buildArgs: Map<string, Record<string, string>>;
  /** The references that the program uses for these images, by name: the id, or a registry name with a digest. */
  imageIds: Map<string, string>;
  /** The reference of the image `webapp` among these. */
  webappImage?: string;
  /** The images that your Pulumi program builds outside of its sites. */
  userImages: UserImage[];
  /** URNs of the resources in the whole stack that belong to no site. */
  userResources: string[];
  /** Whether another function than `declareLab` declared the site when it last served. Older states do not say. */
  skipsLab?: true;
  /** The provider that wrote the Docker resources of the whole stack. */
  dockerProvider?: DockerProvider;
  /** Whether the state already records the format of this version. */
  hasCurrentFormat?: boolean;
  /** The resources of the site, for features that record more; see lookup.ts. */
  resources: RecordedResource[];
}

export interface UserImage {
  urn: string;
  name: string;
  id: string;
}

/** An upload without its content, which can be a secret. */
export interface UploadedFile {
  file: string;
  executable?: boolean;
  permissions?: string;
}

export interface RecordedMount {
  type: string;
  source?: string;
  target: string;
  readOnly?: boolean;
  volumeOptions?: object | null;
}

export interface RecordedResource {
  urn: string;
  type: string;
  id?: string;
  outputs?: {
    version?: string;
    name?: string;
    labels?: Label[] | null;
    mounts?: RecordedMount[] | null;
    uploads?: UploadedFile[] | null;
    volumes?: Unwrap<ContainerArgs["volumes"]>;
    /** A refresh marks a stopped container: the Docker provider in `mustRun`, and `ComposeNode` in `state`. */
    mustRun?: boolean;
    state?: string;
    driver?: string;
    ipamConfigs?: { subnet?: string }[];
    labId?: string;
    text?: string;
    backends?: Record<string, string>;
    __startTimes?: Record<string, number>;
    __declaration?: Pick<Declaration, "settings" | "template">;
    __sources?: {
      files?: FileSources;
      program?: { isTemplateEdited?: true };
      settings?: { hidden: { rollback?: string } };
      skipsLab?: true;
    };
    imageName?: string;
    repoDigest?: string;
    __proxy?: Pick<Declaration, "settings" | "template">;
  };
}

const listBuilt = (resources: RecordedResource[]): UserImage[] =>
  resources.flatMap(({ urn, outputs }) => {
    const { imageName: name, repoDigest: id } = outputs ?? {};
    return name && id ? [{ urn, name, id }] : [];
  });

/** The official provider records an unset value as an empty one. */
const withoutContent = ({ executable, file, permissions }: UploadedFile): UploadedFile => ({
  file,
  ...(executable && { executable }),
  ...(permissions && { permissions }),
});

/** Whether a component is a complete site in a user's Pulumi program. */
export const isSite = (type: string): boolean => /^lab:index:(LoadBalancedSite|Lab)$/.test(type);

/** Without `centralLogs`, a user's container can have the URN of the log collector. */
const isAddedByUser = ({ urn, outputs }: RecordedResource) =>
  isUserResource(urn) ||
  (urn.endsWith(":Container::logs") &&
    !outputs?.labels?.some(({ label }) => label === STACK_LABEL));

type Identified = Pick<RecordedResource, "urn" | "type">;

export const isSiteNetwork = ({ type, urn }: Identified): boolean =>
  type === "docker:index/network:Network" && !isUserResource(urn);

const nameIn = (urn: string) => urn.slice(urn.lastIndexOf("::") + 2);

/** Names of the sites' components; empty for the lab's program. */
export const listSites = (resources: Identified[]): string[] =>
  resources.filter(({ type }) => isSite(type)).map(({ urn }) => nameIn(urn));

/** The resources of one site. `shop-api-s1` belongs to `shop-api`, if there is one, and otherwise to `shop`. */
export function filterSiteResources<T extends Identified>(resources: T[], site: string): T[] {
  const sites = listSites(resources).sort((a, b) => b.length - a.length);
  const ownerOf = (name: string) => sites.find((candidate) => name.startsWith(`${candidate}-`));
  return resources.filter(({ urn }) => isInSite(urn) && ownerOf(nameIn(urn)) === site);
}

/**
 * @param site see LabConfig
 * @throws if a newer version of this program wrote the state
 */
export function parseStackState(
  stackResources: RecordedResource[],
  stack: string,
  site?: string,
): StackState {
  const providers = stackResources.filter(({ type }) => type === PROVIDER_TYPE);
  const formats = providers.map(({ outputs }) => outputs?.version);
  const refusal = refuseFormat(formats, stack);
  if (refusal !== undefined) throw new Error(refusal);
  const stored = site === undefined ? stackResources : filterSiteResources(stackResources, site);
  const resources = upgradeSite(stored);
  const ofType = (wanted: string) =>
    resources.filter(({ type }) => type === wanted).map(({ outputs }) => outputs);
  const [identity] = ofType("lab:index:Identity");
  const [config] = ofType("lab:index:HaproxyConfig");
  const [onSwarm] = ofType("lab:index:SwarmHaproxyConfig");
  const [release] = ofType("lab:index:Release");
  const [summary] = ofType("lab:index:Summary");
  return {
    labId: identity?.labId,
    ids: new Set(resources.flatMap(({ id }) => id ?? [])),
    network: resources.find(isSiteNetwork)?.id,
    haproxyConfig: (config ?? onSwarm)?.text,
    proxy: (config?.__declaration ?? onSwarm?.__proxy)?.settings,
    template: (config?.__declaration ?? onSwarm?.__proxy)?.template,
    nodeIds: config?.backends,
    startTimes: config?.__startTimes,
    isTemplateEdited: summary?.__sources?.program?.isTemplateEdited,
    fileSources: summary?.__sources?.files,
    site,
    release: release as RecordedRelease | undefined,
    wasRollback: summary?.__sources?.settings?.hidden.rollback !== undefined,
    images: resources.flatMap(({ outputs }) => outputs?.imageName ?? []).toReversed(),
    buildArgs: new Map(
      resources.flatMap(({ outputs }) =>
        outputs?.imageName ? [[outputs.imageName, readBuildArgs(outputs)]] : [],
      ),
    ),
    imageIds: new Map(listBuilt(resources).map(({ name, id }) => [name, id])),
    webappImage: listBuilt(resources).find(({ urn }) => urn.endsWith("Image::webapp"))?.id,
    userImages:
      site === undefined ? [] : listBuilt(stackResources).filter(({ urn }) => !isInSite(urn)),
    userResources: stackResources.filter(isAddedByUser).map(({ urn }) => urn),
    skipsLab: summary?.__sources?.skipsLab,
    mounts: new Map(
      resources.flatMap(({ outputs: { name, mounts } = {} }) =>
        name && mounts ? [[name, mounts]] : [],
      ),
    ),
    uploads: new Map(
      resources.flatMap(({ outputs: { name, uploads } = {} }) =>
        name && Array.isArray(uploads) ? [[name, uploads.map(withoutContent)]] : [],
      ),
    ),
    dockerProvider: findStateWriter(stackResources),
    hasCurrentFormat: formats.includes(FORMAT_VERSION),
    resources,
    labels: new Map(
      resources
        .filter(({ type }) => /^docker:|^lab:index:(Compose(Node|Relay)|SwarmService)$/.test(type))
        .flatMap(({ outputs: { name, labels } = {} }) => (name ? [[name, labels ?? []]] : [])),
    ),
  };
}
