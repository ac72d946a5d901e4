/** Handlers for `catch` that name the error that they expect. The linter refuses a handler that ignores its error. */

/** The engine is not installed, does not run, or refuses this user. */
export class EngineUnreachable extends Error {}

/** A program has exited with an error. */
export class ProgramFailed extends Error {}

/** Turns errors of these classes into undefined, and rethrows any other error. */
export const ignoreErrors =
  (...classes: (new (message: string) => Error)[]) =>
  (error: unknown): undefined => {
    if (!classes.some((expected) => error instanceof expected)) throw error;
  };

export const ignoreNoEngine = ignoreErrors(EngineUnreachable);

/** The same for system errors, by their codes. */
export const ignoreCodes =
  (...codes: string[]) =>
  (error: unknown): undefined => {
    if (!codes.includes((error as NodeJS.ErrnoException).code!)) throw error;
  };

export const ignoreAbort = ignoreCodes("ABORT_ERR");

const CONNECTION_CODES = [
  "ABORT_ERR",
  "ECONNREFUSED",
  "ECONNRESET",
  "EPIPE",
  "ETIMEDOUT",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "EADDRNOTAVAIL",
  "EAFNOSUPPORT",
  "ERR_STREAM_PREMATURE_CLOSE",
];

/** A connection was refused, broke, or ran into its time limit. */
export const ignoreNoConnection = ignoreCodes(...CONNECTION_CODES);

/** A file is missing, or belongs to another user. */
export const ignoreInaccessible = ignoreCodes(
  "ENOENT",
  "ENOTDIR",
  "EISDIR",
  "ELOOP",
  "EACCES",
  "EPERM",
  "EROFS",
  "ESRCH",
);

/** @returns undefined if a file is missing, or belongs to another user */
export function ifAccessible<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch (error) {
    return ignoreInaccessible(error);
  }
}

/** The runtime's messages if a container exits during a call. The engine passes them on with status 400 or 500. */
const EXITED_MEANWHILE =
  /not running|non[- ]running|is restarting|stopped (state|container)|\/proc\/\d+\/ns\/|no running task/;

/** A container is gone, stopped or paused. */
export function ignoreStopped(error: unknown): undefined {
  const { message, statusCode } = error as Error & { statusCode?: number };
  if (statusCode !== 404 && statusCode !== 409 && !EXITED_MEANWHILE.test(message)) throw error;
}

/** The engine has refused a call. */
export function ignoreRefusal(error: unknown): undefined {
  if ((error as { statusCode?: number }).statusCode === undefined) throw error;
}

/** A call to the engine has failed in any way. Only for calls that are repeated, or that add a detail to a message. */
export function ignoreEngineError(error: unknown): undefined {
  if (error instanceof EngineUnreachable) return;
  if (!CONNECTION_CODES.includes((error as NodeJS.ErrnoException).code!)) ignoreRefusal(error);
}

/** For a cleanup whose failure cannot matter. */
export const ignoreInCleanup = (): undefined => undefined;

/** For an error that another caller receives too, or that a later step meets again and reports. */
export const reportedElsewhere = (): undefined => undefined;
