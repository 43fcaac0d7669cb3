import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AGREEMENT_MS,
  type Clocks,
  STEADY_MS,
  type TimeState,
  timeAfter,
  unknownTime,
} from "../../../src/core/cluster/cluster-time.ts";
import * as fc from "../../support/fast-check.ts";

const DAY_MS = 86_400_000;

/** Computes the next state from clocks with these offsets, this broker's own clock first. */
const nextTime = (
  before: TimeState,
  brokers: number,
  [own = 0, ...peers]: readonly number[],
  monotonicMs = 0,
): TimeState => timeAfter(before, { monotonicMs, ownOffsetMs: own, peerOffsetsMs: peers, machines: brokers });
const known: TimeState = { ...unknownTime, offsetMs: 0 };

test("the clocks that decide depend on the number of brokers and of known clocks", () => {
  const cases: readonly (readonly [
    what: string,
    before: TimeState,
    brokers: number,
    clocks: readonly number[],
    offsetMs: number | undefined,
  ])[] = [
    ["three agree", unknownTime, 3, [1, 2, 3], 2],
    ["the own clock of three is ahead", known, 3, [8 * DAY_MS, 0, 5], 5],
    ["another clock of three is behind", known, 3, [4, -8 * DAY_MS, 5], 4],
    ["of four clocks the earlier middle one counts", known, 4, [1, 2, 3, 4], 2],
    ["a peer is gone beside a wrong clock", known, 3, [8 * DAY_MS, 0], 0],
    ["a peer is gone, and the other two clocks agree", unknownTime, 3, [5, 7], 5],
    ["two of four are gone, and the other two clocks agree", unknownTime, 4, [5, 7], 5],
    ["two of four are gone beside a wrong clock", unknownTime, 4, [8 * DAY_MS, 0], undefined],
    ["two of five are too few", unknownTime, 5, [5, 7], undefined],
    ["three of seven brokers are no majority", known, 7, [8 * DAY_MS, 8 * DAY_MS, 8 * DAY_MS], 0],
    ["three brokers that never agreed know nothing", unknownTime, 3, [5], undefined],
    ["a single broker begins with its own clock", unknownTime, 1, [5], 5],
    ["a single clock that is set by a little is followed", known, 1, [AGREEMENT_MS - 1], AGREEMENT_MS - 1],
    ["a single clock that jumps ahead is not believed", known, 1, [8 * DAY_MS], 0],
    ["a single clock that jumps back is not believed", known, 1, [-8 * DAY_MS], 0],
    ["two brokers cannot outvote a wrong clock", known, 2, [8 * DAY_MS, 0], 0],
  ];
  for (const [what, before, brokers, clocks, offsetMs] of cases)
    assert.equal(nextTime(before, brokers, clocks).offsetMs, offsetMs, what);
});

test("a single clock that has jumped is trusted after a day without another jump", () => {
  const timeAt = (before: TimeState, hours: number, aheadMs: number): TimeState =>
    nextTime(before, 1, [aheadMs], hours * 3_600_000);
  const jumped = timeAt(known, 1, DAY_MS);
  const again = timeAt(jumped, 20, 7 * DAY_MS);
  assert.equal(timeAt(again, 43, 7 * DAY_MS).offsetMs, 0);
  assert.equal(timeAt(again, 20 + STEADY_MS / 3_600_000, 7 * DAY_MS).offsetMs, 7 * DAY_MS);
  assert.equal(timeAt(jumped, 3, 0).stray, undefined, "the clock was corrected");
});

test("with three or more brokers, one wrong clock never moves cluster time beyond the right clocks", async () => {
  const spreadMs = 1_000;
  const right = fc.integer({ min: 0, max: spreadMs });
  const moment = fc.record({
    wrong: fc.integer({ min: -1e12, max: 1e12 }),
    isHeard: fc.array(fc.boolean(), { minLength: 7, maxLength: 7 }),
  });
  const run = fc.record({
    brokers: fc.integer({ min: 3, max: 7 }),
    self: fc.nat(6),
    wrong: fc.nat(6),
    clocks: fc.array(right, { minLength: 7, maxLength: 7 }),
  });
  await fc.assert(
    fc.property(run, fc.array(moment, { maxLength: 20 }), ({ brokers, self, wrong, clocks }, moments) => {
      let state = unknownTime;
      for (const [at, { wrong: wrongMs, isHeard }] of moments.entries()) {
        const offsets = clocks.slice(0, brokers).map((offset, i) => (i === wrong % brokers ? wrongMs : offset));
        const others = offsets.filter((_, i) => i !== self % brokers && isHeard[i]);
        const now: Clocks = {
          monotonicMs: at * DAY_MS,
          ownOffsetMs: offsets[self % brokers] ?? 0,
          peerOffsetsMs: others,
          machines: brokers,
        };
        state = timeAfter(state, now);
        const { offsetMs = 0 } = state;
        assert.ok(offsetMs > -AGREEMENT_MS && offsetMs <= spreadMs, `cluster time is off by ${offsetMs} ms`);
      }
    }),
  );
});
