import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionState } from "../../../../../src/core/broker/partition/partition-state.ts";
import { TieredHistory } from "../../../../../src/core/broker/tiers/read/history.ts";
import { TierState, tiersModule } from "../../../../../src/core/broker/tiers/state/tier-state.ts";

test("local entries with forgotten aborts count as dropped with their objects, so that no reader meets a hole", () => {
  const machine = new PartitionState([tiersModule]);
  const log = { logStart: { index: 10, term: 1 }, startOffset: 100 };
  const history = new TieredHistory({ machine, log } as never, {} as never);
  const startWith = (state: object): number[] => {
    Object.assign(machine.stateOf(TierState), state);
    return [history.logStart.index, history.startOffset];
  };
  assert.deepEqual(startWith({ parts: [{ first: 21, last: 40, startOffset: 200, endOffset: 400 }] }), [10, 100]);
  assert.deepEqual(startWith({ forgottenAborts: { index: 30, offset: 300 } }), [20, 200]);
  assert.deepEqual(startWith({ parts: [] }), [30, 300]);
});
