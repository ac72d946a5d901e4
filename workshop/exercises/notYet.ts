/** An exercise is not solved. The message says what the check has seen, without a full stop. */
export class NotYet extends Error {}
