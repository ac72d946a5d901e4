/**
 * Random sequences of what people do with their projects. Each seed has one, whose test has both in its name.
 *
 * - `SEED=100 SEEDS=50` runs the seeds 100 to 149, and `SEED=117 SEEDS=1` replays one of them.
 * - `SEQUENCE='{"shop":…}'` runs a sequence from the name of a test, for example without some of its steps.
 *
 * A sequence that has found a fault belongs in sequences.test.ts.
 */
import { SEED } from "../../support/random";
import { runSequence, sampleSequence } from "../../support/shopSequences";
import type { Sequence } from "../../support/shopSite";

const { SEEDS = "12", SEQUENCE } = process.env;
const ROUNDS = 5;

const seeds = Array.from({ length: SEQUENCE ? 1 : Number(SEEDS) }, (_, i) => SEED + i);
const cases = seeds.map((seed) => {
  return [seed, SEQUENCE ?? JSON.stringify(sampleSequence(seed, ROUNDS))] as const;
});

test.each(cases)("seed %d: %s", (seed, sequence) =>
  runSequence(`e2e-seed${seed}`, JSON.parse(sequence) as Sequence),
);
