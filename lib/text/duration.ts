const UNITS: Record<string, number> = { h: 3600, m: 60, s: 1, ms: 1e-3, us: 1e-6, µs: 1e-6 };

/** Converts a duration in Docker's format, such as `1m30s`, to seconds. */
export const readDuration = (text: string): number =>
  [...text.matchAll(/([\d.]+)([a-zµ]+)/g)].reduce(
    (sum, [, number, unit]) => sum + Number(number) * (UNITS[unit] ?? 0),
    0,
  );
