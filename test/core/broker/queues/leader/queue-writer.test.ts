import assert from "node:assert/strict";
import { test } from "node:test";
import { QueueWriter } from "../../../../../src/core/broker/queues/leader/queue-writer.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import type { Replica } from "../../../../../src/core/replica/replica-ports.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { leadershipOf } from "../../../../support/fake-leadership.ts";

/**
 * Returns the time for which the settlement of this many jobs waits in a partition that gets a batch every `periodMs`.
 */
function lingerMs({ jobs, periodMs }: { jobs: number; periodMs: number }): number {
  const clock = new FakeClock();
  let proposedMs: number | undefined;
  const propose = (): undefined => {
    proposedMs = clock.monotonicMs();
  };
  const writer = new QueueWriter(leadershipOf(propose), new QueueState(), clock, () => {});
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

/** A writer with 20 steps that each end a lease of 1,000 jobs, and a replica that commits when the test says so. */
async function endingLeases(ending: "lost" | "done" | "released") {
  const state = new QueueState();
  const uncommitted: (() => void)[] = [];
  const propose: Replica["propose"] = (_, done) => void uncommitted.push(() => done({} as never));
  const writer = new QueueWriter(leadershipOf(propose), state, new FakeClock(), () => {});
  const applied: number[] = [];
  const offsets = [...Array(1_000).keys()];
  state.groups.set(1, { leases: { get: () => ({ size: offsets.length }) } } as never);
  for (let lease = 0; lease < 20; lease++)
    writer.add({ kind: "settle", group: 1, lease, ending, ...(ending !== "released" && { offsets }) }, () =>
      applied.push(lease),
    );
  await settle();
  /** Returns the number of steps that are applied at once. */
  const commit = async (): Promise<number> => {
    const before = applied.length;
    for (const apply of uncommitted.splice(0)) apply();
    await settle();
    return applied.length - before;
  };
  return { writer, applied, commit };
}

test("the jobs of lost leases return 4,000 at a time, and later steps keep their place", async () => {
  const { writer, applied, commit } = await endingLeases("lost");
  writer.add({ kind: "drain", group: 1 }, () => applied.push(20));
  await settle();

  for (const steps of [4, 4, 4, 4, 4, 1, 0]) assert.equal(await commit(), steps);
  assert.deepEqual(applied, [...Array(21).keys()]);
});

test("a step that releases a whole lease counts with the jobs of that lease", async () =>
  assert.equal(await (await endingLeases("released")).commit(), 4));

test("a flush also proposes the steps that wait for returning jobs", async () => {
  const { writer, commit } = await endingLeases("lost");
  writer.flush();
  assert.equal(await commit(), 20);
});

test("successes do not wait for each other", async () => assert.equal(await (await endingLeases("done")).commit(), 20));
