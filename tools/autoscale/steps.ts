/** Decides which steps of an update result from changing the number of nodes. */
import { changesOnly, keepsDeclaration, type PreviewStep } from "../stack/limitedUpdate";

interface ScaledSite {
  /** Name of the site's component in your Pulumi program. */
  site?: string;
  /** Names of the nodes that have a container. */
  present: string[];
}

export function isScalingStep(step: PreviewStep, { present, site }: ScaledSite): boolean {
  const prefix = site ? `${site}-` : "";
  if (!step.name.startsWith(prefix)) return false;
  const name = step.name.slice(prefix.length);
  const isAddedOrRemoved = step.op === "create" || step.op === "delete";
  switch (step.type) {
    case "Container":
    case "ComposeNode":
    case "SwarmService": {
      const isNode = /^s\d+$/.test(name) && /lab:index:(Swarm)?WebApp\$/.test(step.urn);
      // An update that fails after it has removed a node leaves this node in the state.
      return isNode && (isAddedOrRemoved || (step.op === "replace" && !present.includes(name)));
    }
    case "RollingStep":
      // Adding nodes can add groups. The first group removes the surplus nodes.
      return /^group\d+$/.test(name) && (isAddedOrRemoved || changesOnly(step, "surplus"));
    case "SpareNodes":
      return name === "spare" && changesOnly(step, "left");
    case "HaproxyConfig":
      return (
        name === "haproxy.cfg" &&
        changesOnly(step, "text", "runtime", "backends") &&
        keepsDeclaration(step)
      );
    case "SwarmHaproxyConfig":
      return name === "haproxy.cfg" && changesOnly(step, "text", "waiting");
    default:
      return false;
  }
}
