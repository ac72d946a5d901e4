/** The result of a review, as plain data. */
import type { PreviewFacts } from "./events";
import type { GitRevision } from "./git";
import type { PlannedStack } from "./stacks";

export interface Review {
  base: GitRevision;
  head: GitRevision;
  /** Whether the base has changes that the head lacks. */
  isBehind?: boolean;
  stacks: StackReview[];
}

export interface StackReview extends PlannedStack {
  /** `text` is the preview as Pulumi prints it. Undefined for an untouched or removed stack, and after an error. */
  preview?: PreviewFacts & { text: string };
  /** Effects of the change that no preview shows. */
  notes: string[];
  /** What the review could not examine, and whether the change touches it. */
  unexamined: { name: string; hasChanged: boolean }[];
  /** Why the stack has no preview. */
  error?: string;
  /** Set if only the head has passed its preview: the error of the base, and the warnings of the head. */
  repair?: { baseError: string; warnings: string[] };
}

/** Without a base, the preview of the head shows a new site, which says nothing about the deployed one. */
export const withoutEffects = (
  { preview, unexamined, ...review }: StackReview,
  baseError: string,
): StackReview => ({
  ...review,
  notes: [],
  unexamined: unexamined.map(({ name }) => ({ name, hasChanged: false })),
  repair: { baseError, warnings: preview?.warnings ?? [] },
});

/** Whether a change affects a stack, or might. */
export const isAffected = ({
  error,
  kind,
  notes,
  preview,
  repair,
  unexamined,
}: StackReview): boolean =>
  repair !== undefined ||
  error !== undefined ||
  kind === "removed" ||
  (preview?.steps.length ?? 0) > 0 ||
  notes.length > 0 ||
  unexamined.some(({ hasChanged }) => hasChanged);
