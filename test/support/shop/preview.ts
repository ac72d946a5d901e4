/** Reads which containers a preview names. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import type { LabCheckout, Outcome } from "../lab/checkout";

/** Nodes and the balancer are listed by their names in the lab, and services by their names in the compose file. */
export interface Preview {
  /** Containers that are created, replaced or removed. */
  changed: string[];
  /** Containers that are started again, or created if they are gone. */
  started: string[];
  /** Whether the web service's image is built. The preview cannot know whether the build changes the image. */
  isBuilt?: true;
  /** Container names of the originals that the release removes. */
  superseded?: string[];
  /** The text of haproxy.cfg. */
  text?: string;
}

/** The inputs of all resource types that are read here. */
interface Inputs {
  services?: Record<string, object>;
  stopped?: string[];
  surplus?: Record<string, string>;
  waiting?: Record<string, string>;
  text?: string;
  __web?: string;
  __originals?: string[];
}

const CONTAINER = /^(docker:index\/container:Container|lab:index:Compose(Node|Relay))$/;
/** Any update of a Swarm service replaces its tasks. */
const SERVICE = "lab:index:SwarmService";

/** The severities that users see. Other messages are debug output. */
const SHOWN_SEVERITIES = new Set<string>(["info", "info#err", "warning", "error"]);

/** Runs `pulumi up`. @returns its preview, and the messages of the update as `output` */
export const updateWithPreview = (lab: LabCheckout) => readPreview(lab, "up", "--yes");

/** Shows what an update would change, and changes nothing. */
export async function previewUpdate(lab: LabCheckout): Promise<Preview> {
  const { code, output, preview } = await readPreview(lab, "preview");
  if (code !== 0) throw new Error(`the preview exited with ${code}:\n${output}`);
  return preview;
}

async function readPreview(
  lab: LabCheckout,
  ...command: string[]
): Promise<Outcome & { preview: Preview }> {
  // Without this variable, a preview has a summary instead of events.
  process.env.PULUMI_ENABLE_STREAMING_JSON_PREVIEW = "true";
  const { code, output } = await lab.pulumi(...command, "--json", "--stack", lab.stack);
  const preview: Preview = { changed: [], started: [] };
  const read = (line: string): string[] => {
    if (!line.startsWith("{")) return [line];
    const { diagnosticEvent, resourcePreEvent } = JSON.parse(line) as EngineEvent;
    if (resourcePreEvent?.planning) recordStep(preview, resourcePreEvent.metadata);
    if (!diagnosticEvent || !SHOWN_SEVERITIES.has(diagnosticEvent.severity)) return [];
    return [`${diagnosticEvent.severity}: ${diagnosticEvent.message.trim()}`];
  };
  return { code, output: output.split("\n").flatMap(read).join("\n"), preview };
}

type Step = NonNullable<EngineEvent["resourcePreEvent"]>["metadata"];

function recordStep(preview: Preview, { op, type, urn, old, new: next, detailedDiff }: Step): void {
  const inputs = (next ?? old)?.inputs as Inputs | undefined;
  const isServiceChanged = type === SERVICE && op !== "same";
  const isContainerChanged = CONTAINER.test(type) && /create|replace|delete/.test(op);
  if (isServiceChanged || isContainerChanged) preview.changed.push(urn.split("::").at(-1)!);
  if (type === "lab:index:RollingStep") {
    preview.changed.push(...Object.keys(inputs?.surplus ?? {}));
  }
  if (type === "lab:index:ComposeImage" && op !== "same") preview.isBuilt = true;
  if (op !== "same" && inputs?.__originals) preview.superseded = inputs.__originals;
  if (type === "lab:index:HaproxyConfig") {
    preview.text = inputs?.text;
    preview.started.push(...Object.keys(inputs?.waiting ?? {}));
  }
  if (type !== "lab:index:ComposeServices" || op === "same") return;
  preview.started.push(...(inputs?.stopped ?? []));
  const changed = Object.keys(detailedDiff ?? {}).flatMap(
    (path) => /^(?:services|images)\.([^.]+)/.exec(path)?.[1] ?? [],
  );
  const names = op === "update" ? changed : Object.keys(inputs?.services ?? {});
  preview.changed.push(...names.filter((name) => name !== inputs?.__web));
}
