/** What an update would do, in the words of its summary. */

export interface Effects {
  /** Sentences, such as `Adds s3.` */
  actions: string[];
  /** Who notices the update, and for how long; clauses. */
  interruptions: string[];
  /** Data that a service stops seeing, or that the update can change for good; clauses. */
  risks: string[];
  /** Sentences on how the update works, and on what a preview cannot know. */
  notes: string[];
}

export const noEffects = (): Effects => ({ actions: [], interruptions: [], risks: [], notes: [] });

export const mergeEffects = (parts: Effects[]): Effects => ({
  actions: parts.flatMap(({ actions }) => actions),
  interruptions: parts.flatMap(({ interruptions }) => interruptions),
  risks: parts.flatMap(({ risks }) => risks),
  notes: [...new Set(parts.flatMap(({ notes }) => notes))],
});

/** The note for containers whose next image does not exist yet. */
export const DEPENDS_ON_IMAGE =
  "This depends on the result of a build or pull: a container stays if its image and its settings turn out the same.";
