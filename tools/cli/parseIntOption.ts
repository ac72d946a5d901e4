import { UsageError } from "./command";

/**
 * Reads an option that is a whole number.
 *
 * @throws UsageError with the option, its value and what is allowed
 */
export function readWhole(option: string, text: string | undefined, from: number, to: number) {
  const value = /^\d+$/.test(text ?? "") ? Number(text) : NaN;
  if (value >= from && value <= to) return value;
  const allowed = `a whole number from ${from} to ${to}`;
  throw new UsageError(`--${option}: got ${text || "nothing"}, expected ${allowed}`);
}
