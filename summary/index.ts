import * as pulumi from "@pulumi/pulumi";
import { listImageSources } from "../images/buildContexts";
import { isUnknown, peek } from "../lib/pulumi/outputs";
import { nameArguments } from "../lib/settings/siteArguments";
import { LabComponent } from "../lib/site/labResource";
import type { UserResourceGuard } from "../lib/site/userResourceGuard";
import { listDifferentKeys } from "../lib/state/digests";
import { listChangedFiles, readFileSources, type SourceFolder } from "../lib/state/fileSources";
import { listNames } from "../lib/site/droppedResources";
import { isUserResource } from "../lib/state/userResources";
import { listContainerEffects } from "./containers";
import { mergeEffects, type Effects } from "./effects";
import { formatSummary, highlight } from "./format";
import { listDroppedNameEffects } from "./hostNames";
import { observeSite, type SiteResources } from "./observe";
import { readProgramSources, type ProgramSources } from "./program";
import { listChangedSources, mergeSources, readSettingSources } from "./sources";
import type { SettingSources } from "./sources";
import { findRecordedSources } from "./state";
import { listDeclaredUrns } from "./userResources";

export interface SummaryArgs extends SiteResources {
  /** The build contexts of your application. */
  folders?: SourceFolder[];
  /** Settings outside of the stack's configuration. */
  sources?: SettingSources;
  /** Effects of other resources than the containers. */
  effects?: pulumi.Output<Effects | undefined>[];
  /** Set by the functions that run instead of `declareLab`. */
  guard?: UserResourceGuard;
}

/** Everything that can be the cause of an update. */
interface Sources {
  settings: SettingSources;
  program: ProgramSources;
  folders: SourceFolder[];
}

/**
 * Tells in a preview what the update would do and why, such as "Adds s3. No interruption." It creates nothing. Instead
 * of predicting Pulumi's steps, it observes them: a preview does not know the id of a container that it would create.
 */
export class Summary extends LabComponent {
  constructor(name: string, args: SummaryArgs, opts: pulumi.ComponentResourceOptions) {
    super("Summary", name, opts);
    // A restart deploys none of the files. Pulumi stores the outputs of a component even if that is no target.
    if (args.plan.config.restarted) {
      this.registerOutputs({ __sources: pulumi.secret(findRecordedSources(args.plan.recorded)) });
      return;
    }
    const folders = [...(args.folders ?? []), ...listImageSources()];
    const settings = mergeSources(readSettingSources(args.plan.config), args.sources);
    const program = readProgramSources(args.plan.config);

    if (pulumi.runtime.isDryRun()) {
      const logged = logSummary(args, { settings, program, folders }, this);
      this.registerOutputs(logged.then(() => ({ __sources: pulumi.unknown })));
      return;
    }
    // The files are read just after the builds, but count as deployed only once the site serves.
    const files = pulumi.all(args.images.built).apply(() => readFileSources(folders));
    const sources = args.haproxyConfig.text.apply(async () => {
      // Later updates are not guarded, so an update that the guard may still fail must not count.
      const skipsLab = (await args.guard?.hasPassed()) || undefined;
      return { settings, program, files, skipsLab };
    });
    // A short secret could be guessed from its digest.
    this.registerOutputs({ __sources: pulumi.secret(sources) });
  }
}

async function logSummary(
  args: SummaryArgs,
  { settings, program, folders }: Sources,
  resource: pulumi.Resource,
): Promise<void> {
  const { config, recorded: state, topology } = args.plan;
  const last = findRecordedSources(state);
  const lastProgram = last?.program ?? program;
  const editedCode = listDifferentKeys(lastProgram.code, program.code);

  const isProgramEdited = editedCode.length > 0;
  const parts = [listContainerEffects({ ...(await observeSite(args)), isProgramEdited })];
  parts.push(listDroppedNameEffects(state.proxy, topology.balancer.proxy, config));
  for (const output of args.effects ?? []) {
    const more = await peek(output);
    if (more) parts.push(more);
  }
  const effects = mergeEffects(parts);

  const causes = last ? listChangedSources(last.settings, settings, config.siteType) : [];
  causes.push(...listDifferentKeys(lastProgram.templates, program.templates));
  // Reading all files takes time, and only a build can have them as its cause.
  if (last && (await isUnknown(pulumi.all(args.images.built)))) {
    causes.push(...listChangedFiles(last.files, folders));
  }
  // An edit that does nothing to the site can be about other resources, so it is no reason for a summary.
  if (effects.actions.length > 0) causes.push(...editedCode);

  const declared = config.site ? [] : listDeclaredUrns();
  const others = listNames([...state.userResources, ...declared.filter(isUserResource)]);
  const summary = formatSummary(effects, [...new Set(causes)], others);
  // A refused update has no effects.
  if (!summary || pulumi.log.hasErrors()) return;
  const log = summary.isWarning ? pulumi.log.warn : pulumi.log.info;
  const text = config.site ? nameArguments(summary.text, config.siteType) : summary.text;
  await log(highlight({ ...summary, text }), resource);
}
