/** Unattended updates. A preview runs first, and the update is refused unless the command allows each of its steps. */
import { existsSync, readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { omit } from "../../hosting/compose/model";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { renderHaproxyConfig } from "../../lib/haproxy/render";
import { formatUnattended, type Unattended } from "../../lib/pulumi/unattended";
import { ACTION } from "../../lib/provider/protocol";
import { settingsOf } from "../setup/paths";
import type { Stack } from "./stack";

/** A change of one resource in a preview. */
export interface PreviewStep {
  op: "create" | "update" | "replace" | "delete" | "other";
  urn: string;
  /** The last part of the resource's type token, such as `Container`. */
  type: string;
  name: string;
  /** Paths of the changed inputs, such as `service.image`. Includes secret inputs, but none that begin with `__`. */
  paths: string[];
  /** The balancer's declaration before and after the step, if the resource has one. */
  declarations?: [Declaration, Declaration];
}

/** An update would deploy something that only a person may deploy. */
export class UndeployedChanges extends Error {}

const OPS: Record<string, PreviewStep["op"] | undefined> = {
  create: "create",
  update: "update",
  "create-replacement": "replace",
  delete: "delete",
};
/** A replacement has three events. Only `create-replacement` is kept, because it carries the reason. */
const IGNORED_OPS = ["same", "read", "replace", "delete-replaced"];

const isWithin = (path: string, input: string) =>
  path === input || path.startsWith(`${input}.`) || path.startsWith(`${input}[`);

/** @returns undefined if the event is not a change */
export function parseStep({ resourcePreEvent }: EngineEvent): PreviewStep | undefined {
  if (!resourcePreEvent) return undefined;
  const { detailedDiff, diffs, new: next, old, op, type, urn } = resourcePreEvent.metadata;
  // Components, including the stack, change nothing themselves. Their children have separate steps.
  if (IGNORED_OPS.includes(op) || !(next ?? old)?.custom) return undefined;
  const before = old?.inputs.__declaration as Declaration | undefined;
  const after = next?.inputs.__declaration as Declaration | undefined;
  // The detailed diff leaves out bookkeeping, such as digests; see lib/provider/resourceType.ts.
  const shown = Object.keys(detailedDiff ?? {});
  const unshown = (diffs ?? []).filter((input) => !shown.some((path) => isWithin(path, input)));
  return {
    op: OPS[op] ?? "other",
    urn,
    type: type.split(":").at(-1)!,
    name: urn.split("::").at(-1)!,
    paths: [...shown, ...unshown].filter((path) => path !== ACTION),
    ...(before && after && { declarations: [before, after] }),
  };
}

/** Whether a step changes an existing resource, and only these inputs of it. */
export function changesOnly({ op, paths }: PreviewStep, ...inputs: string[]): boolean {
  // Pulumi names no path if it replaces a resource because of another one.
  const isExplained = op === "update" || (op === "replace" && paths.length > 0);
  return isExplained && paths.every((path) => inputs.some((input) => isWithin(path, input)));
}

const withoutNodes = (declaration: Declaration) => ({
  ...omit(declaration, "nodes", "template"),
  settings: omit(declaration.settings, "withOneNode"),
});

/** Whether the balancer's declaration is unchanged, apart from its nodes and what follows from their number. */
export function keepsDeclaration({ declarations }: PreviewStep): boolean {
  if (!declarations) return false;
  const [last, next] = declarations;
  if (!isDeepStrictEqual(withoutNodes(last), withoutNodes(next))) return false;
  // An upgrade can change parts of the template that this site does not use.
  const render = ({ template }: Declaration) =>
    renderHaproxyConfig(template, next.settings, next.nodes);
  return last.template === next.template || render(last) === render(next);
}

/** Every update adds missing records of the site's volumes and checks the services, which deploys nothing. */
const isBookkeeping = (step: PreviewStep) =>
  step.type === "ComposeOutcome" ||
  // The change that a spare balancer checks has a step of its own.
  step.type === "SpareBalancer" ||
  // If that check has failed, Pulumi has not yet dropped the image of a removed service from its state.
  (step.type === "ComposeImage" && step.op === "delete") ||
  (["ComposeProject", "ImageVolumes"].includes(step.type) && changesOnly(step, "volumeRecords"));

/**
 * Previews an update.
 *
 * @returns whether the update would make an allowed change
 * @throws UndeployedChanges if the update would make any other change
 */
export async function previewLimited(
  stack: Stack,
  limit: Unattended,
  isAllowed: (step: PreviewStep) => boolean,
  signal?: AbortSignal,
): Promise<boolean> {
  const file = settingsOf(stack.name);
  const readSettings = () => existsSync(file) && readFileSync(file, "utf8");
  const settings = readSettings();
  const steps: PreviewStep[] = [];
  const onEvent = (event: EngineEvent) => {
    const step = parseStep(event);
    if (step && !isBookkeeping(step)) steps.push(step);
  };
  await stack.run(["preview"], { onEvent, signal, variables: formatUnattended(limit) });
  const unexpected = new Set(steps.filter((step) => !isAllowed(step)).map(({ name }) => name));
  // The update would deploy a setting that was edited during the preview, although the preview has not seen it.
  if (readSettings() !== settings) unexpected.add("settings that were edited just now");
  if (unexpected.size === 0) return steps.length > 0;
  throw new UndeployedChanges(
    `refused, because an update would also change ${[...unexpected].join(", ")}; ` +
      `undo that, or deploy it first with: npx pulumi up --stack ${stack.name}`,
  );
}

/**
 * Runs the update that {@link previewLimited} has accepted.
 *
 * @throws with the errors of all resources
 */
export const applyLimited = (
  stack: Stack,
  limit: Unattended,
  onEvent: (event: EngineEvent) => void,
  signal: AbortSignal,
) => stack.up({ onEvent, signal, variables: formatUnattended(limit) });
