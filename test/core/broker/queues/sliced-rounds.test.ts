import assert from "node:assert/strict";
import { test } from "node:test";
import { SlicedRounds } from "../../../../src/core/broker/queues/sliced-rounds.js";

/** Each item is the time in milliseconds that its visit takes. */
function createRounds() {
  let nowMs = 0;
  const scheduled: (() => void)[] = [];
  const visited: number[] = [];
  const rounds = new SlicedRounds<number>(
    { monotonicMs: () => nowMs, soon: (run) => void scheduled.push(run) },
    (ms) => {
      nowMs += ms;
      visited.push(ms);
    },
  );
  const nextTurn = (): void => {
    for (const run of scheduled.splice(0)) run();
  };
  return { rounds, visited, nextTurn };
}

test("quick items share a turn of the event loop, and a slow one ends it", () => {
  const { rounds, visited, nextTurn } = createRounds();
  rounds.begin([0, 1, 10, 20, 0, 1]);
  assert.deepEqual(visited.splice(0), [0, 1, 10]);
  nextTurn();
  assert.deepEqual(visited.splice(0), [20]);
  nextTurn();
  assert.deepEqual(visited.splice(0), [0, 1]);
});

test("a round that is under way reaches its last item before another one begins", () => {
  const { rounds, visited, nextTurn } = createRounds();
  rounds.begin([10, 20]);
  rounds.begin([30, 40]);
  nextTurn();
  rounds.begin([50]);
  assert.deepEqual(visited, [10, 20, 50]);
});
