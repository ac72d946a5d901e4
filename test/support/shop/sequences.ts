/** Random projects, and random sequences of what their owners do. */
import { createHash } from "node:crypto";
import { LabCheckout } from "../lab/checkout";
import { FAULTS, type Traits } from "./shop";
import { ShopSite, type Sequence } from "./site";
import { fc } from "../data/random";

const maybe = <T>(...values: T[]) => fc.constantFrom(undefined, ...values);

const traits: fc.Arbitrary<Traits> = fc
  .record({
    nodeCount: maybe(1, 2, 3),
    image: maybe<Traits>({ isBuilt: true }, { isPulled: true }),
    lacksProjectName: maybe(true as const),
    data: maybe("volume" as const, "folder" as const, "anonymous" as const, "image" as const),
    // Most shops have no lock, because a lock limits the shop to one node.
    locks: fc.constantFrom(undefined, undefined, undefined, true as const),
    isSlow: maybe(true as const),
    store: maybe("started" as const, "healthy" as const, "restart" as const),
    keepsAddress: maybe(true as const),
    worker: maybe("after" as const, "beside" as const),
    access: maybe<Traits>({ isPublic: true }, { proxy: "http" }, { proxy: "https" }),
    hasIpv6: maybe(true as const),
    isGuarded: maybe(true as const),
  })
  .map(({ image, keepsAddress, locks, access, ...others }) => ({
    ...others,
    ...access,
    ...(image ?? (others.data === "image" && { isBuilt: true as const })),
    ...(others.data && locks && { locks, nodeCount: 1 }),
    // If two services get new containers, they can swap addresses, even with plain Docker Compose.
    ...(others.store && !others.worker && keepsAddress && { keepsAddress }),
  }));

const COUNTS = ["1", "2", "3"];

/** Generates a step from one word of each list. */
const join = (...parts: string[][]) =>
  fc.tuple(...parts.map((part) => fc.constantFrom(...part))).map((words) => words.join(" "));

/** Steps with their weight. A step is possible only if its condition holds. */
type Choice = [weight: number, steps: fc.Arbitrary<string>, condition?: boolean];

function choose(...choices: Choice[]): fc.Arbitrary<string> {
  const possible = choices.filter(([, , condition = true]) => condition);
  return fc.oneof(...possible.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

/** What the owner does between two updates. */
function listChanges(shop: Traits): fc.Arbitrary<string> {
  const { data, isBuilt, isGuarded, isPublic, store, worker } = shop;
  const others = [...(store ? ["store"] : []), ...(worker ? ["worker"] : [])];
  const containers = ["s1", "s2", "s3", "ha", ...(others.length > 0 ? ["ha-relay"] : [])];
  const choices: Choice[] = [
    [4, fc.constant("change web")],
    [3, join(["change web"], [...FAULTS])],
    [2, fc.constant("undo")],
    [4, join(["nodeCount"], COUNTS)],
    [4, join(["docker"], ["stop", "kill", "restart", "rm -f"], containers)],
    [2, fc.constantFrom("docker rm -f s1", "docker compose rm --force web")],
    [2, fc.constantFrom("move", "restore")],
    [5, fc.constantFrom("clean", "clean --volumes", "destroy")],
    [2, join(["docker compose"], ["up --detach", "stop", "down"])],
    [8, fc.constant("VOLUME"), isBuilt === true && !data],
    [8, join(["password", "deny"], ["on", "on", "off"]), isGuarded === true],
    [4, join(["sharePorts"], ["true", "false"]), isPublic === true],
    [3, fc.constantFrom("route store /store", "route store"), store !== undefined],
  ];
  if (others.length === 0) return choose(...choices);
  return choose(
    ...choices,
    [3, join(["change"], others)],
    [3, join(["docker compose"], ["stop", "restart", "rm -fs"], others)],
  );
}

/** Commands that can run at any time, even while a change is not deployed yet. A comma separates two steps. */
const listCommands = ({ isPulled, locks }: Traits) =>
  choose(
    [8, fc.constant("")],
    [2, fc.constantFrom("close", "close", "open")],
    [2, join(["autoscale"], COUNTS), !locks],
    [
      8,
      fc.constantFrom("update", "publish,update", "publish,update", "publish ends,update"),
      isPulled === true,
    ],
  ).map((steps) => steps.split(",").filter(Boolean));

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

/** A site is new or migrates from Docker Compose, and may have its access rules from the start. */
const listBeginnings = ({ isGuarded }: Traits) =>
  fc
    .tuple(
      fc.subarray(["docker compose up --detach"]),
      fc.subarray(isGuarded ? ["password on", "deny on"] : []),
    )
    .map((parts) => [...parts.flat(), "up"]);

/** @param rounds how many changes the owner makes */
const sequence = (rounds: number): fc.Arbitrary<Sequence> =>
  traits.chain((shop) => {
    const commands = listCommands(shop);
    const round = fc.tuple(commands, listChanges(shop), commands, update);
    return fc
      .tuple(listBeginnings(shop), fc.array(round, { minLength: rounds, maxLength: rounds }))
      .map((parts) => parts.flat(3))
      .map((steps) => ({ shop, steps: steps.at(-1) === "up" ? steps : [...steps, "up"] }));
  });

/** Generates the sequence for a seed. */
export async function sampleSequence(seed: number, rounds: number): Promise<Sequence> {
  // Hash the seed, because neighbouring seeds would start with similar values.
  const scattered = createHash("sha256").update(String(seed)).digest().readInt32BE();
  const [sample] = await fc.sample(fc.noBias(sequence(rounds)), { seed: scattered, numRuns: 1 });
  return sample;
}

/** Runs a sequence on a new site in a new stack, and removes both. @throws with the step that failed */
export async function runSequence(stack: string, { shop, steps }: Sequence): Promise<void> {
  const lab = await LabCheckout.create(stack);
  const site = new ShopSite(lab, shop);
  try {
    await site.open();
    for (const [i, step] of steps.entries()) {
      await site.take(step).catch((error: Error) => {
        throw new Error(`step ${i + 1}, ${step}: ${error.message}`, { cause: error });
      });
    }
    await site.finish();
  } finally {
    await site.remove();
    await lab.remove();
  }
}
