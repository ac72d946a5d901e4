/** Keeps `start` from deploying the rest of your Pulumi program, because `start` neither previews nor asks. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { parseStep } from "./limitedUpdate";
import { formatResources, listOutsideSite } from "./ownership";
import type { Stack } from "./stack";

/** @throws Error if the program has no site, or if an update would change more than one site and its images */
export async function requireOnlySite(stack: Stack): Promise<void> {
  const declared = new Map<string, { urn: string; type: string }>();
  const changed = new Set<string>();
  const onEvent = (event: EngineEvent) => {
    if (!event.resourcePreEvent) return;
    const { type, urn } = event.resourcePreEvent.metadata;
    declared.set(urn, { urn, type });
    if (parseStep(event)) changed.add(urn);
  };
  await stack.run(["preview"], { onEvent });
  const resources = [...declared.values()];
  const site = stack.chooseSite(resources);
  const others = listOutsideSite(resources, site).filter(({ urn }) => changed.has(urn));
  if (site !== undefined && others.length === 0) return;
  const reason =
    site === undefined
      ? "your Pulumi program declares no site"
      : `an update would also change ${formatResources(others)}`;
  throw new Error(
    `nothing was changed, because ${reason}. To deploy the whole program, run: npx pulumi up --stack ${stack.name}`,
  );
}
