/** Tells a broken version from one that is starting, so that stop-first can end before the held requests expire. */
export const ERRORS_FOR_MS = 10_000;

/** A starting application, or a proxy in its container, sends 502 to 504 or nothing. */
const isFinalStatus = (status = 0) => status >= 300 && status <= 500;

export class LastingErrors {
  /** When each node's unbroken series of such statuses began. */
  private since = new Map<string, number>();

  /**
   * @param failing the nodes that fail their health check now
   * @returns those whose check has returned 500, 3xx or 4xx for {@link ERRORS_FOR_MS}
   */
  update<T extends { name: string; status?: number }>(failing: T[], now = Date.now()): T[] {
    const final = failing.filter(({ status }) => isFinalStatus(status));
    this.since = new Map(final.map(({ name }) => [name, this.since.get(name) ?? now]));
    return final.filter(({ name }) => now - this.since.get(name)! >= ERRORS_FOR_MS);
  }
}
