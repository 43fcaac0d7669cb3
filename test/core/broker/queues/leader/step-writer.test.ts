import assert from "node:assert/strict";
import { test } from "node:test";
import { StepWriter } from "../../../../../src/core/broker/queues/leader/step-writer.js";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.js";
import { FakeClock } from "../../../../support/fake-clock.js";

/**
 * Returns the time for which the settlement of this many jobs waits in a partition that gets a batch every `periodMs`.
 */
function lingerMs({ jobs, periodMs }: { jobs: number; periodMs: number }): number {
  const clock = new FakeClock();
  let proposedMs: number | undefined;
  const propose = (): undefined => {
    proposedMs = clock.monotonicMs();
  };
  const writer = new StepWriter({ propose }, new QueueState(), clock, () => {});
  const nextBatch = (): void => {
    clock.advance(periodMs);
    writer.batchProposed();
  };
  nextBatch();
  nextBatch();
  const addedMs = clock.monotonicMs();
  writer.addLater({ kind: "settle", group: 1, lease: 1, ending: "done", offsets: [...Array(jobs).keys()] });
  while (proposedMs === undefined) nextBatch();
  return proposedMs - addedMs;
}

test("in a busy partition, a step for many jobs joins the first batch after 20 ms", () =>
  assert.equal(lingerMs({ jobs: 32, periodMs: 7 }), 21));

test("in a busy partition, a step for few jobs joins the first batch after 100 ms", () =>
  assert.equal(lingerMs({ jobs: 31, periodMs: 7 }), 105));

test("in a quiet partition, a step does not wait for a batch", () =>
  assert.equal(lingerMs({ jobs: 1, periodMs: 1_000 }), 20));
