/** Formats what a change does to a deployed site as Markdown, for a comment on a pull request. */
import type { StepEventMetadata } from "@pulumi/pulumi/automation";
import { createTwoFilesPatch } from "diff";
import type { GitRevision } from "./version";

/** The result of a review. */
export interface ReviewResult {
  base: GitRevision;
  head: GitRevision;
  /** The text of haproxy.cfg before and after the change. */
  config: { before: string; after: string };
  /** What the preview changes. */
  steps: Pick<StepEventMetadata, "op" | "urn" | "type" | "keys">[];
  /** Number of unchanged resources. */
  unchanged: number;
  /** The warnings of the preview, which Pulumi prints separately from its text. */
  warnings: string[];
  /** The whole preview, as Pulumi prints it. */
  text: string;
}

/** Marks the text, so that a workflow that writes comments can find and edit its last one. */
const MARKER = "<!-- npx scaling-lab review -->";

/** The operations in the order of the summary. */
const OPERATIONS = ["create", "update", "replace", "delete"];

/** GitHub limits a comment to 65,536 characters, which two long texts and the warnings have to share. */
const MAX_TEXT_LENGTH = 25_000;
const MAX_WARNINGS_LENGTH = 8000;

/** The comment: a summary, the warnings, the diff of haproxy.cfg, the resources, and the collapsed full preview. */
export function formatReview(findings: ReviewResult): string {
  const { base, head, config, steps, text, warnings } = findings;
  const diff = formatDiff(config);
  const parts = [
    `${MARKER}\n### ${summarize(findings, diff)}`,
    `${formatVersion(head)} against ${formatVersion(base)}`,
  ];
  if (warnings.length > 0) {
    parts.push("#### Warnings", fence(warnings.join("\n"), "text", MAX_WARNINGS_LENGTH));
  }
  if (diff) parts.push("#### haproxy.cfg", fence(diff));
  if (steps.length > 0) {
    parts.push("#### Resources", formatSteps(steps));
    const preview = text.replace(/^Previewing update.*\n+/, "").trimEnd();
    parts.push("<details><summary>The whole preview</summary>", fence(preview), "</details>");
  }
  return `${parts.join("\n\n")}\n`;
}

const formatVersion = ({ name, commit }: GitRevision) =>
  !commit || commit.startsWith(name) ? `\`${name}\`` : `\`${name}\` (${commit.slice(0, 12)})`;

/** A unified diff without the file header; empty if nothing differs. */
function formatDiff({ before, after }: ReviewResult["config"]): string {
  if (before === after) return "";
  const patch = createTwoFilesPatch("", "", before, after);
  return patch.slice(patch.indexOf("@@")).trimEnd();
}

/** The whole change in one line. */
function summarize({ steps, unchanged }: ReviewResult, diff: string): string {
  const counts = OPERATIONS.map((op) => ({
    op,
    count: steps.filter((step) => step.op === op).length,
  }));
  const parts = counts.filter(({ count }) => count).map(({ op, count }) => `${count} to ${op}`);
  const countLines = (sign: string) => diff.split("\n").filter((line) => line[0] === sign).length;
  const lines = diff ? `+${countLines("+")} −${countLines("-")} lines` : "unchanged";
  return `${[...parts, `${unchanged} unchanged`].join(", ")}; haproxy.cfg ${lines}`;
}

function formatSteps(steps: ReviewResult["steps"]): string {
  const rows = steps.map(({ op, urn, type, keys = [] }) => {
    const reasons = keys.map((key) => `\`${key}\``).join(", ");
    return `| ${op} | \`${urn.split("::").at(-1)}\` | \`${type}\` | ${reasons} |`;
  });
  const header = ["| operation | resource | type | because of |", "| --- | --- | --- | --- |"];
  return [...header, ...rows.sort()].join("\n");
}

/** A fenced code block. Its fence is longer than any fence in the text. */
function fence(text: string, language = "diff", limit = MAX_TEXT_LENGTH): string {
  const end = text.lastIndexOf("\n", limit) + 1;
  const truncated = `${text.slice(0, end)}… shortened, because a comment cannot be longer`;
  const longest = Math.max(2, ...(text.match(/`+/g) ?? []).map(({ length }) => length));
  const ticks = "`".repeat(longest + 1);
  return `${ticks}${language}\n${text.length > limit ? truncated : text}\n${ticks}`;
}
