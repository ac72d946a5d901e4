/** Fills a temporary state as if a version were deployed. Only the providers of this package can pretend: all others would act. */
import { existsSync, readFileSync } from "node:fs";
import { formatResources, isForeign, SITE_PACKAGES } from "../stack/ownership";
import { parseEvents } from "./events";
import type { Version } from "./version";

/** Runs the CLI for one version. @returns its output */
export type Pulumi = (...words: string[]) => Promise<string>;

/** Patterns for the URNs of all resources of these packages, below the stack or in a component. */
const PRETENDED = SITE_PACKAGES.flatMap((name) => [`**::${name}:*:*::**`, `**$${name}:*:*::**`]);

/**
 * @param log a file for Pulumi's events
 * @throws before the program runs as an update, if its preview has a resource that cannot be pretended
 */
export async function pretendDeployment(version: Version, pulumi: Pulumi, log: string) {
  let declared: ReturnType<typeof readDeclared>;
  try {
    await pulumi("preview", "--suppress-progress", "--event-log", log);
  } finally {
    // Another provider can also be the reason for an error, because its credentials are digests here.
    declared = readDeclared(log);
    refuseForeign(version, declared);
  }
  // A program can declare more in an update than in its preview, for example in `apply`. Pulumi skips what is no target.
  const others = declared.filter(({ type }) => !SITE_PACKAGES.includes(type.split(":")[0]));
  const targets = [...PRETENDED, ...others.map(({ urn }) => urn)].map((urn) => `--target=${urn}`);
  await pulumi("up", "--yes", "--skip-preview", "--suppress-progress", ...targets);
}

const readDeclared = (log: string) =>
  parseEvents(existsSync(log) ? readFileSync(log, "utf8") : "").flatMap(
    ({ resourcePreEvent }) => resourcePreEvent?.metadata.new ?? [],
  );

function refuseForeign({ name }: Version, declared: ReturnType<typeof readDeclared>): void {
  const foreign = declared.filter(isForeign);
  if (foreign.length === 0) return;
  throw new Error(
    `BASE: the program of ${name} declares ${formatResources(foreign)}, and review can only pretend to deploy the ` +
      "package's own program, so nothing was created. To see what a commit changes, check it out, then run: npx pulumi preview --diff",
  );
}
