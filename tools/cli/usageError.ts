/** An invalid argument. The command exits with code 2. */
export class UsageError extends Error {}
