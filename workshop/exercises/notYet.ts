/** Thrown if an exercise is not solved. The message says what the check observed, without a full stop. */
export class NotYet extends Error {}
