import * as pulumi from "@pulumi/pulumi";
import { isReviewDryRun } from "../engine/pretend";
import { listCliWarnings } from "../pulumi/versions";
import type { LabConfig } from "../settings/labConfig";
import { listConfigWarnings } from "../settings/readConfig";
import { refuseIfAny } from "../settings/refuseIfAny";
import { nameArguments } from "../settings/siteArguments";
import type { StackState } from "../state/stackState";
import { listAddressWarnings } from "./addressWarnings";
import { checkAccess, checkClosed } from "./checkAccess";
import { checkConflicts } from "./checkConflicts";
import { checkDockerProvider } from "./checkDockerProvider";
import { checkEngine } from "./checkEngine";
import { checkManualNodes } from "./checkManualNodes";
import { checkTemplate } from "./checkTemplate";
import { planImageGenerations } from "./generations";
import {
  NO_FINDINGS,
  type Check,
  type DeclaredLab,
  type EngineFindings,
  type SitePlanner,
} from "./host";
import { checkRoutes, listHiddenRoutes } from "./hostRoutes";
import { listIgnoredExports } from "./ignoredExports";
import { inspectHost } from "./inspectHost";
import { lacksIpv6, listIpv6Warnings } from "./ipv6";
import { refuseLostState } from "./lostState";
import { checkNeighbours } from "./neighbours";
import { listLostImages } from "./userImages";
import { usesEngine } from "./usesEngine";

/** The common checks, in the order of their messages. */
const CHECKS: Check[] = [
  checkEngine,
  checkConflicts,
  checkRoutes,
  checkManualNodes,
  checkNeighbours,
];

/**
 * Finds conflicts that would make an update fail halfway. It runs before the program declares its first resource, also
 * in a preview. Later changes to the host are not detected.
 *
 * @param parent the site's component in a user's Pulumi program
 * @returns what already exists on the engine
 * @throws pulumi.RunError with all problems, each with the key, the value and what is allowed
 */
export async function preflight(
  site: DeclaredLab,
  recorded: StackState,
  planner: SitePlanner,
  parent?: pulumi.Resource,
): Promise<Omit<EngineFindings, "problems">> {
  const problems: string[] = [];
  const warnings = listConfigWarnings(site.config);
  if (!site.config.site) warnings.push(...listIgnoredExports());
  let findings = NO_FINDINGS;
  try {
    const { proxy } = site.topology.balancer;
    const access = checkAccess(site.config, proxy);
    problems.push(...access.problems);
    warnings.push(...access.warnings);
    const files = planner.checkFiles?.(site);
    problems.push(...(files?.problems ?? []));
    warnings.push(...(files?.warnings ?? []));
    if (!usesEngine()) {
      const template = await checkTemplate(site, recorded);
      problems.push(...template.problems);
      if (isReviewDryRun) warnings.push(...template.warnings);
      findings = planner.assume?.(site, recorded) ?? NO_FINDINGS;
    } else {
      // The provider starts in parallel. If the engine does not respond, that error is the more useful one.
      const providerProblems = checkDockerProvider(recorded.dockerProvider, parent).catch(
        ({ message }: Error) => [message],
      );
      const host = await inspectHost(site, recorded, planner.listRequirements?.(site.topology));
      if (!recorded.labId) {
        await refuseLostState(site.config, process.cwd()).catch(async (refusal: Error) => {
          // The user may remove the site next, and has to know before that whether it can be deployed again.
          logWarnings(files?.warnings ?? [], site.config);
          problems.push(...(await providerProblems));
          problems.push(...((await planner.compareWithLostSite?.(site)) ?? []));
          throw refusal;
        });
      }
      const [inspected, template, imageGenerations, cliWarnings] = await Promise.all([
        planner.inspect(site, host),
        checkTemplate(site, recorded, host),
        planImageGenerations(site.topology, recorded),
        listCliWarnings(),
      ]);
      const generations = { ...inspected.generations, ...imageGenerations };
      const { isOpenToLocalNetwork } = host.engine;
      findings = {
        ...inspected,
        generations,
        runningUnrecorded: host.containers
          .filter(({ name, state }) => state === "running" && host.unrecordedObjects.includes(name))
          .map(({ name }) => name),
        isOpenToLocalNetwork,
        lacksIpv6: lacksIpv6(host.refused),
      };
      warnings.push(...cliWarnings, ...template.warnings, ...(findings.warnings ?? []));
      warnings.push(...listHiddenRoutes(site.config.subnet, host));
      warnings.push(...listAddressWarnings(site, host), ...listIpv6Warnings(site, host));
      warnings.push(...(await listLostImages(recorded)));
      const hint = "To remove the build cache, which all projects share: docker builder prune";
      const diskWarning = (await host.cluster)?.disk;
      if (diskWarning) warnings.push(`${diskWarning} ${hint}`);
      if ((await host.cluster)?.closedSince) problems.push(...checkClosed(proxy, recorded));
      problems.push(...findProblems(site, host), ...findings.problems);
      problems.push(...template.problems, ...(await providerProblems));
    }
  } catch (error) {
    // A bug in this program needs its stack trace.
    if (error instanceof TypeError || error instanceof ReferenceError) throw error;
    problems.push((error as Error).message);
  }
  refuseIfAny(problems);
  logWarnings(warnings, site.config);
  return findings;
}

function logWarnings(warnings: string[], { site, siteType }: LabConfig): void {
  for (const warning of warnings) {
    void pulumi.log.warn(site ? `${site}: ${nameArguments(warning, siteType)}` : warning);
  }
}

/** Runs the common checks, and returns a message for each problem. */
export const findProblems: Check = (site, host) => CHECKS.flatMap((check) => check(site, host));
