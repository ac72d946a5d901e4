/**
 * Random sequences of what people do with their projects, one per seed. Each test prints its sequence.
 *
 * - `SEED=100 SEEDS=50` runs the seeds 100 to 149, and `SEED=117 SEEDS=1` replays one of them.
 * - `ROUNDS=8` lets the owner make 8 changes in each sequence.
 * - `SEQUENCE='{"shop":…}'` runs a printed sequence, for example without some of its steps.
 *
 * A sequence that has found a bug belongs in sequences.test.ts.
 */
import { SEED } from "../../../../support/data/random";
import { runSequence, sampleSequence } from "../../../../support/shop/sequences";
import type { Sequence } from "../../../../support/shop/site";

const { ROUNDS = "4", SEEDS = "1", SEQUENCE } = process.env;
/** Generous, so that only a sequence that hangs times out. */
const TIMEOUT_MS = 3_600_000;

const seeds = Array.from({ length: SEQUENCE ? 1 : Number(SEEDS) }, (_, i) => SEED + i);

test.each(seeds)(
  "seed %d",
  async (seed) => {
    const sequence = SEQUENCE ?? JSON.stringify(await sampleSequence(seed, Number(ROUNDS)));
    console.log(`seed ${seed}: ${sequence}`);
    await runSequence(`e2e-seed${seed}`, JSON.parse(sequence) as Sequence);
  },
  TIMEOUT_MS,
);
