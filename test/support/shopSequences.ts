/** Random projects, and random sequences of what their owners do. */
import type { LabCheckout } from "./checkout";
import { FAULTS, type Traits } from "./shop";
import { ShopSite, type Sequence } from "./shopSite";
import { fc } from "./random";

const maybe = <T>(...values: T[]) => fc.constantFrom(undefined, ...values);

const traits: fc.Arbitrary<Traits> = fc
  .record({
    nodeCount: fc.constantFrom(1, 2, 3),
    isBuilt: maybe(true as const),
    isUnnamed: maybe(true as const),
    data: maybe("volume" as const, "folder" as const, "unnamed" as const, "image" as const),
    locks: maybe(true as const),
    isSlow: maybe(true as const),
    store: maybe("started" as const, "healthy" as const, "restart" as const),
    keepsAddress: maybe(true as const),
    worker: maybe("after" as const, "beside" as const),
    way: maybe(
      { isPublic: true as const },
      { proxy: "http" as const },
      { proxy: "https" as const },
    ),
  })
  .map(({ locks, keepsAddress, nodeCount, way, ...others }) => {
    const isLocked = others.data && locks;
    return {
      ...{ ...others, ...way },
      ...(others.data === "image" && { isBuilt: true as const }),
      // The first nodes of such a site start together, and would all fill the empty volume.
      nodeCount: isLocked || others.data === "image" ? 1 : nodeCount,
      ...(isLocked && { locks }),
      // If two services get new containers, they can exchange their addresses, also with Docker Compose alone.
      ...(others.store && !others.worker && keepsAddress && { keepsAddress }),
    };
  });

/** What a person does between two updates. */
function listSteps({ isPublic, store, worker }: Traits): fc.Arbitrary<string> {
  const others = [...(store ? ["store"] : []), ...(worker ? ["worker"] : [])];
  const containers = ["s1", "s2", "s3", "ha", ...(others.length > 0 ? ["ha-relay"] : [])];
  const commands = ["stop", "kill", "restart", "rm -f"];
  const join = (...parts: string[][]) =>
    fc.tuple(...parts.map((part) => fc.constantFrom(...part))).map((words) => words.join(" "));
  return fc.oneof(
    { weight: 4, arbitrary: fc.constant("change web") },
    { weight: 3, arbitrary: join(["change web"], [...FAULTS]) },
    { weight: 2, arbitrary: fc.constant("undo") },
    { weight: 4, arbitrary: join(["nodeCount"], ["1", "2", "3"]) },
    { weight: 4, arbitrary: join(["docker"], commands, containers) },
    { weight: 3, arbitrary: fc.constantFrom("move", "restore", "close", "open") },
    ...(isPublic ? [{ weight: 4, arbitrary: join(["sharePorts"], ["true", "false"]) }] : []),
    ...(store
      ? [{ weight: 3, arbitrary: fc.constantFrom("route store /store", "route store") }]
      : []),
    ...(others.length === 0
      ? []
      : [
          { weight: 3, arbitrary: join(["change"], others) },
          { weight: 3, arbitrary: join(["docker compose"], ["stop", "restart", "rm -fs"], others) },
          { weight: 1, arbitrary: join(["docker compose"], ["up --detach", "stop", "down"]) },
        ]),
  );
}

const update: fc.Arbitrary<string[]> = fc.oneof(
  { weight: 8, arbitrary: fc.constant<string[]>(["up"]) },
  // Two changes before an update.
  { weight: 2, arbitrary: fc.constant<string[]>([]) },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.constantFrom("SIGINT", "SIGKILL"), fc.integer({ min: 1, max: 30 }))
      // A killed update leaves its lock. `start` removes it.
      .map(([signal, lines]) => [`${signal} ${lines}`, signal === "SIGINT" ? "up" : "start"]),
  },
);

const sequence = (length: number): fc.Arbitrary<Sequence> =>
  traits.chain((shop) =>
    fc
      .array(fc.tuple(listSteps(shop), update), { minLength: length, maxLength: length })
      .map((pairs) => ["up", ...pairs.flatMap(([step, then]) => [step, ...then]), "up"])
      .map((steps) => ({ shop, steps })),
  );

export const sampleSequences = (count: number, length: number): Sequence[] =>
  fc.sample(fc.noBias(sequence(length)), count);

/** Runs a sequence on a new site, and removes it. @throws with the step that failed */
export async function runSequence(lab: LabCheckout, { shop, steps }: Sequence): Promise<void> {
  const site = new ShopSite(lab, shop);
  await site.open();
  try {
    for (const [i, step] of steps.entries()) {
      await site.take(step).catch((error: Error) => {
        throw new Error(`step ${i + 1}, ${step}: ${error.message}`, { cause: error });
      });
    }
  } finally {
    await site.remove();
  }
}
