/** What a summary says about the resources that a user has added to the program. It does not examine their changes. */
import { parseUrn } from "../lib/provider/protocol";
import { isMocked, listDeclaredResources } from "../lib/pulumi/internals/runtime";
import { awaitOutputs } from "../lib/pulumi/outputs";
import { formatList } from "../lib/text/formatList";
import { noEffects, type Effects } from "./effects";

/** An image and its container often have the same name. */
export const listNames = (urns: string[]): string[] =>
  [...new Set(urns.map((urn) => parseUrn(urn).name))].sort();

/** The URNs of the resources that the program has declared so far. It can declare more, as in `apply`. */
export async function listDeclaredUrns(): Promise<string[]> {
  if (isMocked()) return [];
  return awaitOutputs(listDeclaredResources().map(({ urn }) => urn));
}

/** The warning of the first preview or update that runs another function instead of `declareLab`. */
export function listDroppedEffects(recorded: string[], declared: string[]): Effects {
  const effects = noEffects();
  const dropped = listNames(recorded.filter((urn) => !declared.includes(urn)));
  if (dropped.length === 0) return effects;
  effects.risks.push(
    `these settings skip declareLab, so Pulumi deletes what you have added there, probably ${formatList(dropped)}`,
  );
  effects.notes.push("To keep a resource, move it to the marked place in index.ts.");
  return effects;
}
