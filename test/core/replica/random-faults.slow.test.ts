/**
 * Chooses the seeds for `random-run.ts`, and checks that the runs tested enough.
 *
 * `TEST_SEED=17 node --test test/core/replica/random-faults.slow.test.ts` repeats one seed with each kind of
 * `flush`; `TEST_SEEDS=500` runs 500 seeds with `batch`, and the first quarter of them with `interval` too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RandomRun, type Totals } from "./random-run.ts";

const { TEST_SEED: only, TEST_SEEDS: count = "24" } = process.env;
const seeds = only === undefined ? Array.from({ length: Number(count) }, (_, at) => at + 1) : [Number(only)];
const totals: Totals = {
  acknowledged: 0,
  terms: 0,
  reads: 0,
  snapshots: 0,
  halted: 0,
  rotted: 0,
  outlines: 0,
  recovered: 0,
};

for (const seed of seeds) {
  test(`no fault loses an acknowledged record: seed ${seed}`, async () => {
    const result = await new RandomRun(seed, "batch").run();
    for (const key of Object.keys(totals) as (keyof Totals)[]) totals[key] += result[key];
  });
}

const intervalSeeds = seeds.slice(0, Math.ceil(seeds.length / 4));
const intervalRuns: Totals[] = [];

for (const seed of intervalSeeds) {
  test(`with flush: interval, no fault that the promise covers loses an acknowledged record: seed ${seed}`, async () => {
    intervalRuns.push(await new RandomRun(seed, "interval").run());
  });
}

test("the runs with flush: interval tested enough", { skip: only !== undefined }, () => {
  const sum = (key: keyof Totals): number => intervalRuns.reduce((total, run) => total + run[key], 0);
  assert.ok(sum("acknowledged") > 50 * intervalSeeds.length, `${sum("acknowledged")} acknowledged`);
  assert.ok(
    sum("recovered") > intervalSeeds.length,
    `${sum("recovered")} times a broker recovered from a power cut or a disk error`,
  );
  assert.ok(sum("halted") <= intervalSeeds.length / 4, `${sum("halted")} halted`);
});

test("the runs tested enough of everything", { skip: only !== undefined }, () => {
  assert.ok(totals.acknowledged > 50 * seeds.length, `${totals.acknowledged} acknowledged`);
  assert.ok(
    totals.terms > 5 * seeds.length && totals.reads > seeds.length && totals.snapshots > seeds.length / 4,
    JSON.stringify(totals),
  );
  assert.ok(totals.rotted > seeds.length, `${totals.rotted} times damaged`);
  assert.ok(totals.outlines > 10 * seeds.length, `${totals.outlines} batches were applied by their headers`);
  assert.ok(totals.halted <= seeds.length / 4, `${totals.halted} halted`);
});
