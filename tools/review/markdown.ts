/** Formats a review as Markdown, for a comment on a pull request. */
import { createTwoFilesPatch } from "diff";
import { isUserResource } from "../../lib/state/userResources";
import { formatList } from "../../lib/text/formatList";
import { formatBlock, formatCode, formatText } from "./escape";
import type { PreviewFacts } from "./events";
import type { GitRevision } from "./git";
import { isAffected, type Review, type StackReview } from "./result";

/** Marks the text, so that a workflow that writes comments can find and edit its last one. */
const MARKER = "<!-- npx scaling-lab review -->";

/** GitHub limits a comment to 65,536 characters. The code blocks of all stacks share this part of it. */
const MAX_BLOCK_BYTES = 45_000;
const BLOCKS_PER_STACK = 3;

const OPERATIONS = ["create", "update", "replace", "delete"];

/** The affected stacks come first. Each begins with the effect and its cause, and ends with the folded preview. */
export function formatReview({ base, head, isBehind, stacks }: Review): string {
  const affected = stacks.filter(isAffected);
  const maxBytes = Math.floor(MAX_BLOCK_BYTES / BLOCKS_PER_STACK / Math.max(1, affected.length));
  const sections = [...affected, ...stacks.filter((stack) => !isAffected(stack))].flatMap((stack) =>
    formatStack(stack, maxBytes),
  );
  if (isBehind) {
    sections.unshift(
      `> [!NOTE]\n> This branch is behind ${formatVersion(base)}, whose newer changes appear below as if the branch undid them. ` +
        "To review only the branch, merge or rebase first.",
    );
  }
  const footer =
    `<sub>${formatVersion(head)} against a healthy deployment of ${formatVersion(base)}. ` +
    "Not examined: the running site, files outside of git, and the content of images.</sub>";
  return `${MARKER}\n${[...sections, footer].join("\n\n")}\n`;
}

function formatVersion({ name, commit }: GitRevision): string {
  if (!commit) return name;
  const short = commit.slice(0, 12);
  return commit.startsWith(name) ? formatCode(short) : `${formatCode(name)} (${short})`;
}

function formatStack(stack: StackReview, maxBytes: number): string[] {
  const { error, name, preview, repair } = stack;
  const parts = [`### Stack ${formatCode(name)}: ${formatText(findHeadline(stack))}`];
  const facts = listFacts(stack).map((fact) => `- ${formatText(fact)}`);
  if (preview?.isRisky) parts.push(["[!WARNING]", ...facts].map((line) => `> ${line}`).join("\n"));
  else if (facts.length > 0) parts.push(facts.join("\n"));
  if (error) parts.push(formatBlock(error, "text", maxBytes));
  if (repair) parts.push(formatBlock(repair.baseError, "text", maxBytes));
  if (repair?.warnings.length) {
    parts.push("Warnings of the head:", formatBlock(repair.warnings.join("\n"), "text", maxBytes));
  }
  if (!preview) return parts;

  const { config, steps, text, warnings } = preview;
  if (warnings.length > 0) {
    parts.push("New warnings:", formatBlock(warnings.join("\n"), "text", maxBytes));
  }
  // For a new site, the diff would be the whole file.
  if (config.before !== "" && config.before !== config.after) {
    parts.push("haproxy.cfg:", formatBlock(formatDiff(config), "diff", maxBytes));
  }
  if (steps.length > 0) {
    const resources = text.replace(/^Previewing update.*\n+/, "").trimEnd();
    parts.push(
      `<details><summary>Pulumi's preview: ${countSteps(steps)}</summary>`,
      formatBlock(resources, "diff", maxBytes),
      "</details>",
    );
  }
  return parts;
}

function findHeadline({ error, kind, notes, preview, repair, unexamined }: StackReview): string {
  if (error) return "Not examined, because of an error.";
  if (repair)
    return "The head passes its preview. Its effect is unknown, because the base has an error.";
  if (kind === "removed") return "Not examined, because its file is deleted.";
  if (unexamined.some(({ hasChanged }) => hasChanged)) return "Only partly examined.";
  if (preview && preview.steps.length > 0) return formatEffect(preview);
  if (notes.length > 0) return "Changes mounted files.";
  return unexamined.length > 0 ? "No change in what was examined." : "No change.";
}

/** The program's summary covers only the site, so the changes of other resources follow it. */
function formatEffect({ steps, summary }: PreviewFacts): string {
  const others = steps.filter(({ urn }) => isUserResource(urn));
  if (summary.length === 0) {
    const subject = others.length === steps.length ? "Your resources" : "Resources";
    return `${subject}: ${countSteps(steps)}.`;
  }
  return others.length > 0 ? `${summary[0]} Your resources: ${countSteps(others)}.` : summary[0];
}

/** Such as `To replace: redis (Container).` */
function listUserChanges({ steps }: PreviewFacts): string[] {
  return OPERATIONS.flatMap((operation) => {
    const names = steps
      .filter(({ op, urn }) => op === operation && isUserResource(urn))
      .map(({ name, type }) => `${name} (${type})`);
    return names.length > 0 ? `To ${operation}: ${formatList(names.sort())}.` : [];
  });
}

function listFacts(stack: StackReview): string[] {
  const { kind, notes, preview, unexamined } = stack;
  const facts: string[] = [];
  const namesIf = (isChanged: boolean) =>
    unexamined.filter(({ hasChanged }) => hasChanged === isChanged).map(({ name }) => name);
  for (const name of namesIf(true)) facts.push(`Changed, with an unknown effect: ${name}.`);
  const headline = findHeadline(stack);
  if (preview) {
    facts.push(...preview.summary.filter((line) => !headline.startsWith(line)));
    facts.push(...listUserChanges(preview));
  }
  facts.push(...notes);
  if (kind === "new") facts.push("The stack's file is new, so the stack counts as not deployed.");
  if (kind === "removed") facts.push("A deployed site keeps running until someone destroys it.");
  if (namesIf(false).length > 0) facts.push(`Not examined: ${namesIf(false).join("; ")}.`);
  return facts;
}

/** A unified diff without the file header. */
function formatDiff({ before, after }: PreviewFacts["config"]): string {
  const patch = createTwoFilesPatch("", "", before, after, "", "", { context: 2 });
  // An empty line of context ends with a space, which belongs to the patch.
  return patch.slice(patch.indexOf("@@")).replace(/\n$/, "");
}

/** Such as `1 to create, 1 to update`. */
function countSteps(steps: PreviewFacts["steps"]): string {
  const counts: string[] = [];
  for (const operation of OPERATIONS) {
    const { length } = steps.filter(({ op }) => op === operation);
    if (length > 0) counts.push(`${length} to ${operation}`);
  }
  return counts.join(", ");
}
