import * as pulumi from "@pulumi/pulumi";
import { listImageSources } from "../images/buildContexts";
import { isUnknown, peek } from "../lib/pulumi/outputs";
import { nameArguments } from "../lib/settings/siteArguments";
import { LabComponent } from "../lib/site/labResource";
import { listDifferentKeys } from "../lib/state/digests";
import { listChangedFiles, readFileSources, type SourceFolder } from "../lib/state/fileSources";
import { isUserResource } from "../lib/state/userResources";
import { listContainerEffects } from "./containers";
import { mergeEffects, type Effects } from "./effects";
import { formatSummary, formatUpdateWarning, highlight } from "./format";
import { listDroppedNameEffects } from "./hostNames";
import { observeSite, type SiteResources } from "./observe";
import { readProgramSources, type ProgramSources } from "./program";
import { listChangedSources, mergeSources, readSettingSources } from "./sources";
import type { SettingSources } from "./sources";
import { findRecordedSources } from "./state";
import { listDeclaredUrns, listDroppedEffects, listNames } from "./userResources";

export interface SummaryArgs extends SiteResources {
  /** The build contexts of your application. */
  folders?: SourceFolder[];
  /** Settings outside of the stack's configuration. */
  sources?: SettingSources;
  /** Effects of other resources than the containers. */
  effects?: pulumi.Output<Effects | undefined>[];
  /** Set by the functions that run instead of `declareLab`. */
  skipsLab?: true;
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
    const { skipsLab } = args;
    const sources = args.haproxyConfig.text.apply(async () => {
      await warnAboutDropped(args, this);
      return { settings, program, files, skipsLab };
    });
    // A short secret could be guessed from its digest.
    this.registerOutputs({ __sources: pulumi.secret(sources) });
  }
}

/** Whether this update is the first that skips `declareLab`, to which the user may have added resources. */
function mayDropResources({ skipsLab, plan: { config, recorded } }: SummaryArgs): boolean {
  if (!skipsLab || config.site) return false;
  return !findRecordedSources(recorded)?.skipsLab && recorded.userResources.length > 0;
}

/** `start` and `up --skip-preview` show no summary, so the update itself has to name the resources that it deletes. */
async function warnAboutDropped(args: SummaryArgs, resource: pulumi.Resource): Promise<void> {
  if (!mayDropResources(args)) return;
  const dropped = listDroppedEffects(args.plan.recorded.userResources, await listDeclaredUrns());
  if (dropped.risks.length > 0) await pulumi.log.warn(formatUpdateWarning(dropped), resource);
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
  // Your Pulumi program adds nothing to `declareLab`, and its other resources must not hold up the summary.
  const declared = config.site ? [] : await listDeclaredUrns();
  if (mayDropResources(args)) {
    parts.push(listDroppedEffects(state.userResources, declared));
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

  const others = listNames([...state.userResources, ...declared.filter(isUserResource)]);
  const summary = formatSummary(effects, [...new Set(causes)], others);
  // A refused update has no effects.
  if (!summary || pulumi.log.hasErrors()) return;
  const log = summary.isWarning ? pulumi.log.warn : pulumi.log.info;
  const text = config.site ? nameArguments(summary.text, config.siteType) : summary.text;
  await log(highlight({ ...summary, text }), resource);
}
