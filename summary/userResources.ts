/** What a summary says about the resources that a user has added to the program. It does not examine their changes. */
import { parseUrn } from "../lib/provider/protocol";
import { listDeclaredResources } from "../lib/pulumi/internals/runtime";
import { awaitOutputs } from "../lib/pulumi/outputs";
import { formatList } from "../lib/text/formatList";
import { noEffects, type Effects } from "./effects";

/** An image and its container often have the same name. */
export const listNames = (urns: string[]): string[] =>
  [...new Set(urns.map((urn) => parseUrn(urn).name))].sort();

/**
 * Warns about resources that only `declareLab` has declared, in the first preview that runs another function instead.
 *
 * @param recorded the URNs of the user's resources in the state
 */
export async function listDroppedEffects(recorded: string[]): Promise<Effects> {
  const effects = noEffects();
  if (recorded.length === 0) return effects;
  const declared = await awaitOutputs(listDeclaredResources().map(({ urn }) => urn));
  const dropped = listNames(recorded.filter((urn) => !declared.includes(urn)));
  if (dropped.length === 0) return effects;
  effects.risks.push(`Pulumi deletes ${formatList(dropped)}, which the program no longer declares`);
  effects.notes.push(
    "With these settings, declareLab does not run. To keep your resources, move them to the marked place in index.ts.",
  );
  return effects;
}
