/** Formats the summary of a preview. `npx scaling-lab review` shows the same lines. */
import { formatList } from "../lib/text/formatList";
import type { Effects } from "./effects";

export interface SummaryMessage {
  /** The headline, and then one line for each fact. */
  text: string;
  isWarning: boolean;
}

/**
 * @param causes the settings and files that have changed since the last update
 * @param others names of the resources that a user has added, whose changes can interrupt the site too
 * @returns undefined if there is nothing to say
 */
export function formatSummary(
  effects: Effects,
  causes: string[],
  others: string[] = [],
): SummaryMessage | undefined {
  const { actions, interruptions, notes, risks } = effects;
  if ([actions, interruptions, risks, causes].every((list) => list.length === 0)) return undefined;

  const lines = [formatHeadline(effects, others.length > 0)];
  for (const text of interruptions) lines.push(`Interruption: ${text}.`);
  lines.push(...risks.map(formatRisk));
  if (causes.length > 0) lines.push(`Changed: ${formatList(causes)}.`);
  lines.push(...notes);
  if (others.length > 0) lines.push(`This summary does not cover ${formatList(others)}.`);
  return {
    text: lines.map(withoutControls).join("\n"),
    isWarning: interruptions.length > 0 || risks.length > 0,
  };
}

const formatRisk = (text: string) => `Data at risk: ${text}.`;

function formatHeadline({ actions, interruptions }: Effects, hasOthers: boolean): string {
  const sentences = [...actions];
  if (actions.length === 0) {
    if (hasOthers) return "Keeps the balancer and the nodes.";
    sentences.push("Replaces no container.");
  }
  if (interruptions.length === 0) {
    sentences.push(hasOthers ? "That causes no interruption." : "No interruption.");
  }
  return sentences.join(" ");
}

/** Sets the summary off from the lines of a diff: with empty lines, and in a terminal with Pulumi's markup for bold. */
export function highlight({ isWarning, text }: SummaryMessage): string {
  const bold = text.replace(/^.+$/gm, "<{%bold%}>$&<{%reset%}>");
  // Pulumi writes "warning:" before the first line.
  return isWarning ? `${bold}\n` : `\n${bold}\n`;
}

/** A file's name must not add a line, or a colour in the syntax of a terminal or of Pulumi. */
const withoutControls = (line: string) => line.replace(/\p{Cc}|(?<=<\{)%/gu, "?");
