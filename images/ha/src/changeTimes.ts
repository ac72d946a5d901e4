import type { ChangedParts, Member } from "../../../lib/haproxy/protocol/control";

/** How long the dashboard shows a change. */
const KEPT_MS = 600_000;

/** Records when each part of the balancer noticed the last change of each node. */
export class ChangeTimes {
  private readonly times = new Map<string, ChangedParts>();

  /** @param names the nodes that the part has added, removed or seen in a new state */
  note(part: keyof ChangedParts, names: string[], at = Date.now()): void {
    for (const name of names) this.times.set(name, { ...this.times.get(name), [part]: at });
  }

  read(): Record<string, ChangedParts> {
    for (const [name, parts] of this.times) {
      if (Math.max(...Object.values(parts)) < Date.now() - KEPT_MS) this.times.delete(name);
    }
    return Object.fromEntries(this.times);
  }
}

type NodeOrMember = Pick<Member, "name" | "address"> & { status?: string };

/** Names of the nodes that only one of the lists has with this address and status. */
export function listDifferent(
  before: readonly NodeOrMember[],
  after: readonly NodeOrMember[],
): string[] {
  const isIn = (list: readonly NodeOrMember[], { name, address, status }: NodeOrMember) =>
    list.some(
      (other) => other.name === name && other.address === address && other.status === status,
    );
  const different = [
    ...before.filter((node) => !isIn(after, node)),
    ...after.filter((node) => !isIn(before, node)),
  ];
  return [...new Set(different.map(({ name }) => name))];
}
