/** Fills a temporary state as if a version were deployed. Only this package's providers have such a dry-run mode. */
import { existsSync, readFileSync } from "node:fs";
import { formatResources, isForeign, SITE_PACKAGES } from "../stack/ownership";
import { parseEvents } from "./events";
import type { GitRevision } from "./version";

/** Runs the Pulumi CLI for one version, and returns its output. */
export type PulumiRunner = (...words: string[]) => Promise<string>;

/** URN patterns for all resources of these providers, directly below the stack or inside a component. */
const DRY_RUN_URNS = SITE_PACKAGES.flatMap((name) => [`**::${name}:*:*::**`, `**$${name}:*:*::**`]);

/**
 * @param log a file for Pulumi's events
 * @throws before the update, if the preview has a resource whose provider has no dry-run mode
 */
export async function simulateDeployment(version: GitRevision, pulumi: PulumiRunner, log: string) {
  let declared: ReturnType<typeof readDeclared>;
  try {
    await pulumi("preview", "--suppress-progress", "--event-log", log);
  } finally {
    // Also checks after a failed preview: another provider may be the cause, because its credentials are digests here.
    declared = readDeclared(log);
    refuseForeign(version, declared);
  }
  // An update can declare more than its preview, for example inside `apply`. Pulumi skips whatever is not a target.
  const others = declared.filter(({ type }) => !SITE_PACKAGES.includes(type.split(":")[0]));
  const targets = [...DRY_RUN_URNS, ...others.map(({ urn }) => urn)].map(
    (urn) => `--target=${urn}`,
  );
  await pulumi("up", "--yes", "--skip-preview", "--suppress-progress", ...targets);
}

const readDeclared = (log: string) =>
  parseEvents(existsSync(log) ? readFileSync(log, "utf8") : "").flatMap(
    ({ resourcePreEvent }) => resourcePreEvent?.metadata.new ?? [],
  );

function refuseForeign({ name }: GitRevision, declared: ReturnType<typeof readDeclared>): void {
  const foreign = declared.filter(isForeign);
  if (foreign.length === 0) return;
  throw new Error(
    `BASE: the program of ${name} declares ${formatResources(foreign)}, and review can only simulate a deployment of the ` +
      "package's own program, so nothing was created. To see what a commit changes, check it out, then run: npx pulumi preview --diff",
  );
}
