/** Updates that run while nobody watches. A preview comes first, and each of its steps has to be the command's own business. */
import { existsSync, readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { omit } from "../../hosting/compose/model";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { formatUnattended, type Unattended } from "../../lib/plan/unattended";
import { settingsOf } from "../setup/paths";
import { readEvents } from "./update";

/** A change of one resource in a preview. */
export interface Step {
  op: "create" | "update" | "replace" | "delete" | "other";
  urn: string;
  /** The end of its type token, such as `Container`. */
  type: string;
  name: string;
  /** The paths of the inputs that change, such as `service.image`: also secret ones, but none that begin with two underscores. */
  paths: string[];
  /** The balancer's declaration before and after the step, if the resource has one. */
  declarations?: [Declaration, Declaration];
}

/** An update would deploy something that only a person may deploy. */
export class UndeployedChanges extends Error {}

const OPS: Record<string, Step["op"] | undefined> = {
  create: "create",
  update: "update",
  "create-replacement": "replace",
  delete: "delete",
};
/** A replacement has three events, of which `create-replacement` says why. */
const IGNORED_OPS = ["same", "read", "replace", "delete-replaced"];

/** @returns undefined if the event is no change */
export function parseStep({ resourcePreEvent }: EngineEvent): Step | undefined {
  if (!resourcePreEvent) return undefined;
  const { detailedDiff, diffs, new: next, old, op, type, urn } = resourcePreEvent.metadata;
  // A component, also the stack, changes nothing itself. Its parts have steps of their own.
  if (IGNORED_OPS.includes(op) || !(next ?? old)?.custom) return undefined;
  const [before, after] = [old, next].map((it) => it?.inputs.__declaration as Declaration);
  return {
    op: OPS[op] ?? "other",
    urn,
    type: type.split(":").at(-1)!,
    name: urn.split("::").at(-1)!,
    paths: detailedDiff ? Object.keys(detailedDiff) : (diffs ?? []),
    ...(before && after && { declarations: [before, after] }),
  };
}

/** Whether a step changes an existing resource, and nothing of it but these inputs. */
export function changesOnly({ op, paths }: Step, ...inputs: string[]): boolean {
  const isIn = (path: string, input: string) =>
    path === input || path.startsWith(`${input}.`) || path.startsWith(`${input}[`);
  // Pulumi names no path if it replaces a resource because of another one.
  const isExplained = op === "update" || (op === "replace" && paths.length > 0);
  return isExplained && paths.every((path) => inputs.some((input) => isIn(path, input)));
}

/** Whether the balancer's declaration stays as it is, apart from its list of nodes. */
export const keepsDeclaration = ({ declarations }: Step): boolean =>
  declarations !== undefined &&
  isDeepStrictEqual(omit(declarations[0], "nodes"), omit(declarations[1], "nodes"));

/** The site writes missing records of its volumes in every update. That changes no container. */
const isBookkeeping = (step: Step) =>
  step.type === "ComposeProject" && changesOnly(step, "volumeRecords");

/**
 * Previews an update.
 *
 * @returns whether it would make one of the allowed changes
 * @throws UndeployedChanges if it would make another one
 */
export async function previewLimited(
  stack: string,
  limit: Unattended,
  isAllowed: (step: Step) => boolean,
  signal?: AbortSignal,
): Promise<boolean> {
  const file = settingsOf(stack);
  const readSettings = () => existsSync(file) && readFileSync(file, "utf8");
  const settings = readSettings();
  const steps: Step[] = [];
  const look = (event: EngineEvent) => {
    const step = parseStep(event);
    if (step && !isBookkeeping(step)) steps.push(step);
  };
  await readEvents(["preview", "--stack", stack], look, signal, formatUnattended(limit));
  const others = new Set(steps.filter((step) => !isAllowed(step)).map(({ name }) => name));
  // The preview has not seen a setting that somebody changed meanwhile, but the update would.
  if (readSettings() !== settings) others.add("settings that were edited just now");
  if (others.size === 0) return steps.length > 0;
  throw new UndeployedChanges(
    `refused, because an update would also change ${[...others].join(", ")}; ` +
      `undo that, or deploy it first with: npx pulumi up --stack ${stack}`,
  );
}

/** Runs the update that {@link previewLimited} has accepted. @throws with the errors of all resources */
export const applyLimited = (
  stack: string,
  limit: Unattended,
  look: (event: EngineEvent) => void,
  signal: AbortSignal,
) =>
  readEvents(
    ["up", "--yes", "--skip-preview", "--stack", stack],
    look,
    signal,
    formatUnattended(limit),
  );
