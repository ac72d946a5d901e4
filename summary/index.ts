import * as pulumi from "@pulumi/pulumi";
import { listImageSources } from "../images/buildContexts";
import { isUnknown, peek } from "../lib/pulumi/outputs";
import { nameArguments } from "../lib/settings/siteArguments";
import { LabComponent } from "../lib/site/labResource";
import { listContainerEffects } from "./containers";
import { mergeEffects, type Effects } from "./effects";
import { listChangedFiles, readFileSources, type SourceFolder } from "./files";
import { formatSummary, highlight } from "./format";
import { observeSite, type SiteResources } from "./observe";
import { listChangedSources, mergeSources, readSettingSources } from "./sources";
import type { SettingSources } from "./sources";
import { findRecordedSources } from "./state";

export interface SummaryArgs extends SiteResources {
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
  const text = args.plan.config.site ? nameArguments(summary.text) : summary.text;
  await log(highlight({ ...summary, text }), resource);
}
