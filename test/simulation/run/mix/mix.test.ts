import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../kernel/world.ts";
import { emptyTally } from "../tally.ts";
import { countPairs, coverageOf } from "./coverage.ts";
import { drawMix, MIX_NAMES } from "./draw-mix.ts";
import { canMeet, drawNames, ROUND_SEEDS } from "./draw-names.ts";
import { FEATURES } from "./features.ts";
import { shrink } from "./shrink.ts";

const planOf = (seed: number, only?: readonly string[]) =>
  drawMix(new World({ seed }), { mode: "within", minutes: 0.25, mixed: true, only });

test("every name is unique, and features name only features", () => {
  assert.equal(new Set(MIX_NAMES).size, MIX_NAMES.length);
  for (const { name, needs = [], excludes = {} } of FEATURES) {
    assert.ok(!name.includes(","), name);
    for (const other of [...needs, ...Object.keys(excludes)]) assert.ok(MIX_NAMES.includes(other), `${name}: ${other}`);
  }
});

test("the names of a drawn run give the same plan, and have a writer", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const drawn = planOf(seed);
    const { names, features } = drawn.mix ?? assert.fail();
    assert.equal(JSON.stringify(planOf(seed, names)), JSON.stringify(drawn));
    assert.ok(canMeet(names) && features.some(({ writes }) => writes), names.join());
  }
});

test("a round of seeds draws every pair of features", () => {
  const rounds = Array.from({ length: ROUND_SEEDS }, (_, at) => drawNames(ROUND_SEEDS + 1 + at, "within"));
  const pairs = coverageOf(emptyTally()).pairs.missed.map((pair) => pair.split(" + "));
  assert.deepEqual(
    pairs.filter((pair) => !rounds.some((names) => pair.every((name) => names.includes(name)))),
    [],
    "raise SEED_FEATURES",
  );
});

test("two features meet only if both have done something", () => {
  const tally = emptyTally();
  Object.assign(tally.protocol, { "records of producers": 5, "records of readers": 5 });
  countPairs(planOf(1, ["producer", "reader", "growth"]).mix ?? assert.fail(), tally);
  const { pairs, paths } = coverageOf(tally);
  assert.deepEqual(pairs.reached, ["producer + reader"]);
  assert.ok(pairs.missed.includes("producer + growth"));
  assert.deepEqual(paths.reached, ["records of producers", "records of readers"]);
  assert.ok(paths.missed.includes("refusals by a fence"));
});

test("shrinking leaves exactly the names that a failure needs", async () => {
  const names = [..."abcdefghijklmnopqrst"];
  for (const needed of [[], ["t"], ["a", "k"], ["b", "c", "s"], names]) {
    const fails = async (some: readonly string[]) => needed.every((name) => some.includes(name));
    assert.deepEqual(await shrink(names, fails), needed);
  }
});
