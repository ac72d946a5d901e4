import * as pulumi from "@pulumi/pulumi";
import { listImageSources } from "../images/buildContexts";
import { isRecreated } from "../lib/checks/generations";
import type { FoundBackend, PlannedSite } from "../lib/site/planSite";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { withoutServers } from "../lib/haproxy/configLines";
import { containersOf } from "../lib/plan/topology";
import { nameArguments } from "../lib/settings/siteArguments";
import { LabComponent } from "../lib/site/labResource";
import { awaitOutputs, isKnown } from "../lib/pulumi/outputs";
import { splitIntoGroups } from "../rollout/groups";
import { BRIEFLY, listContainerEffects, type Fate, type SiteChange } from "./containers";
import { mergeEffects, type Effects } from "./effects";
import { listChangedFiles, readFileSources, type SourceFolder } from "./files";
import { formatSummary } from "./format";
import {
  findRecordedSources,
  isRecordedAsStopped,
  listRecordedContainers,
  readRecordedConfig,
} from "./state";
import { listChangedSources, mergeSources, readSettingSources } from "./sources";
import type { SettingSources } from "./sources";
import type { HaproxyConfig } from "../components/haproxyConfig";
import type { LabImages } from "../components/images";

export interface SummaryArgs {
  plan: PlannedSite;
  /** By container name without prefix: an output that a preview does not know if it creates or replaces the container. */
  containers: Record<string, pulumi.Output<string> | undefined>;
  /** `built` has the ids of all images that the site builds. */
  images: Pick<LabImages, "built" | "ha" | "webapp">;
  /** The images of the services in `routes`. */
  routedImages?: Record<string, pulumi.Output<string>>;
  network: { id: pulumi.Output<string> };
  haproxyConfig: Pick<HaproxyConfig, "text">;
  /** What visitors notice while the balancer is replaced. */
  balancerOutage?: string;
  /** The build contexts of your application. */
  folders?: SourceFolder[];
  /** Settings outside of the stack's configuration. */
  sources?: SettingSources;
  /** Effects of other resources than the containers. */
  effects?: pulumi.Output<Effects | undefined>[];
}

/**
 * Tells in a preview what the update would do and why, such as "Adds s3. No interruption." It creates nothing. Instead
 * of predicting Pulumi's steps, it observes them: a preview does not know the id of a container that it would create.
 */
export class Summary extends LabComponent {
  constructor(name: string, args: SummaryArgs, opts: pulumi.ComponentResourceOptions) {
    super("Summary", name, opts);
    const folders = [...(args.folders ?? []), ...listImageSources()];
    const settings = mergeSources(readSettingSources(args.plan.config), args.sources);

    if (pulumi.runtime.isDryRun()) {
      const logged = logSummary(args, settings, folders, this);
      this.registerOutputs(logged.then(() => ({ __sources: pulumi.unknown })));
      return;
    }
    // The files are read just after the builds, but count as deployed only once the site serves.
    const files = pulumi.all(args.images.built).apply(() => readFileSources(folders));
    const sources = args.haproxyConfig.text.apply(() => ({ settings, files }));
    // A short secret could be guessed from its digest.
    this.registerOutputs({ __sources: pulumi.secret(sources) });
  }
}

async function logSummary(
  args: SummaryArgs,
  settings: SettingSources,
  folders: SourceFolder[],
  resource: pulumi.Resource,
): Promise<void> {
  const effects = [listContainerEffects(await observeSite(args))];
  for (const output of args.effects ?? []) {
    const more = await peek(output);
    if (more) effects.push(more);
  }

  const recorded = findRecordedSources(args.plan.recorded);
  const causes = recorded ? listChangedSources(recorded.settings, settings) : [];
  // Reading all files takes time, and only a build can have them as its cause.
  if (recorded && (await isUnknown(pulumi.all(args.images.built)))) {
    causes.push(...listChangedFiles(recorded.files, folders));
  }

  const summary = formatSummary(mergeEffects(effects), causes);
  if (!summary) return;
  const log = summary.isWarning ? pulumi.log.warn : pulumi.log.info;
  await log(args.plan.config.site ? nameArguments(summary.text) : summary.text, resource);
}

/** Waits for the preview of all resources, and returns what it does to them as plain data. */
async function observeSite(args: SummaryArgs): Promise<SiteChange> {
  const { plan, images } = args;
  const { config, findings, recorded: state, topology } = plan;
  const recorded = listRecordedContainers(state);

  const observe = async ({ containerName, name }: ContainerPlan) => {
    const id = args.containers[name];
    let fate: Fate = name in findings.toRestore ? "restore" : "keep";
    if (id && (await isUnknown(id))) {
      fate = recorded.includes(name) ? "replace" : "add";
      if (isRecreated(containerName, findings.generations, state)) fate = "recreate";
    }
    return { name, fate, wasStopped: isRecordedAsStopped(state, containerName) };
  };

  const isSwarm = config.orchestrator === "swarm";
  const observeService = async (backend: FoundBackend) => {
    const { nodes, originalContainers, relay, service, spares } = backend;
    const groups = splitIntoGroups(nodes, config.rollingSteps || (isSwarm ? nodes.length : 0));
    return {
      service,
      nodes: await Promise.all(nodes.map(observe)),
      relay: relay && (await observe(relay)),
      isImageUnknown: await isUnknown(args.routedImages?.[service] ?? images.webapp),
      groupCount: groups.length,
      spares: isSwarm ? undefined : { ...spares, names: spares.nodes.map(({ name }) => name) },
      originalContainers,
    };
  };

  const declared = containersOf(topology).map(({ name }) => name);
  const text = (await peek(args.haproxyConfig.text)) ?? "";
  const lastText = readRecordedConfig(state) ?? text;
  return {
    services: await Promise.all(plan.backends.map(observeService)),
    balancer: (await observe(topology.balancer)).fate,
    isBalancerImageUnknown: await isUnknown(images.ha),
    balancerOutage: args.balancerOutage ?? `nobody can open the site ${BRIEFLY}`,
    collector: topology.collector && (await observe(topology.collector)),
    removed: recorded.filter((name) => !declared.includes(name)),
    isNetworkReplaced: recorded.length > 0 && (await isUnknown(args.network.id)),
    hasNewRules: withoutServers(text) !== withoutServers(lastText),
  };
}

const isUnknown = async (output: pulumi.Output<unknown>) => !(await isKnown(output));

/** The value of an output; undefined if the preview does not know it. */
const peek = async <T>(output: pulumi.Output<T>) =>
  (await isKnown(output)) ? awaitOutputs(output) : undefined;
