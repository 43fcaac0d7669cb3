/** The seeds of the mutator in every run. Add a seed that has found a fault in a longer run. */
const KEPT = [1, 2, 3];

const { TEST_FUZZ_SEED: only, TEST_FUZZ_SEEDS: count = "0" } = process.env;

/** TEST_FUZZ_SEEDS adds that many random seeds. TEST_FUZZ_SEED repeats one. */
export const seeds: readonly number[] =
  only === undefined
    ? [...KEPT, ...Array.from({ length: Number(count) }, () => Math.floor(Math.random() * 2 ** 31))]
    : [Number(only)];
