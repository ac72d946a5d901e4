/** Fills a temporary state as if a version were deployed. Only this package's providers have such a dry-run mode. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { formatResources, isForeign, SITE_PACKAGES } from "../stack/ownership";
import { readEvents } from "./events";

/** Runs the Pulumi CLI for one version, and returns its output. */
export type PulumiRunner = (...words: string[]) => Promise<string>;

/** URN patterns for all resources of these providers, directly below the stack or inside a component. */
const DRY_RUN_URNS = SITE_PACKAGES.flatMap((name) => [`**::${name}:*:*::**`, `**$${name}:*:*::**`]);

/**
 * @param log a file for Pulumi's events
 * @returns the events of the preview
 * @throws before the update, if the preview has a resource whose provider has no dry-run mode
 */
export async function simulateDeployment(pulumi: PulumiRunner, log: string) {
  let events: EngineEvent[];
  try {
    await pulumi("preview", "--suppress-progress", "--event-log", log);
  } finally {
    // Also checks after a failed preview: another provider may be the cause, because its credentials are digests here.
    events = readEvents(log);
    refuseForeign(events);
  }
  // An update can declare more than its preview, for example inside `apply`. Pulumi skips whatever is not a target.
  const others = listDeclared(events).filter(
    ({ type }) => !SITE_PACKAGES.includes(type.split(":")[0]),
  );
  const targets = [...DRY_RUN_URNS, ...others.map(({ urn }) => urn)].map(
    (urn) => `--target=${urn}`,
  );
  await pulumi("up", "--yes", "--skip-preview", "--suppress-progress", ...targets);
  return events;
}

const listDeclared = (events: EngineEvent[]) =>
  events.flatMap(({ resourcePreEvent }) => resourcePreEvent?.metadata.new ?? []);

/** A program that no review can simulate, as opposed to a broken one. */
export class ForeignResourceError extends Error {}

function refuseForeign(events: EngineEvent[]): void {
  const foreign = listDeclared(events).filter(isForeign);
  if (foreign.length === 0) return;
  throw new ForeignResourceError(
    `the program declares ${formatResources(foreign)}, and review can only simulate a deployment of the ` +
      "package's own program, so nothing was created. To see what a commit changes, check it out, then run: npx pulumi preview --diff",
  );
}
