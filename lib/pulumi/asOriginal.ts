// tools/server/preview sets this variable.
const [copy, original] = process.env.SCALING_LAB_COPY?.split(":") ?? [];

/** Replaces the path of a project's copy with the original's, so that a preview shows no false differences. */
export function asOriginal<T extends object>(value: T): T {
  if (!copy || !original) return value;
  return JSON.parse(JSON.stringify(value).replaceAll(copy, original)) as T;
}
