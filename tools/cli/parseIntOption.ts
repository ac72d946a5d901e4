import { UsageError } from "./usageError";

/**
 * Parses an integer option and checks its range.
 *
 * @throws UsageError with the option, its value and what is allowed
 */
export function parseIntOption(option: string, text: string | undefined, min: number, max: number) {
  const value = /^\d+$/.test(text ?? "") ? Number(text) : NaN;
  if (value >= min && value <= max) return value;
  const allowed = `a whole number from ${min} to ${max}`;
  throw new UsageError(`--${option}: got ${text || "nothing"}, expected ${allowed}`);
}
