/** The error for the day on which Pulumi changes something that is not part of its public API. */
export function explainChangedInternal(what: string, remedy: string): Error {
  return new Error(
    `scaling-lab relies on ${what}, which this version of Pulumi has changed or removed; upgrade scaling-lab, or ${remedy}`,
  );
}
