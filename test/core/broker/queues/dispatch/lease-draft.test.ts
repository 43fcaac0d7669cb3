import assert from "node:assert/strict";
import { test } from "node:test";
import type { IndexedJob } from "../../../../../src/core/broker/formats/job-index.ts";
import { LeaseDraft } from "../../../../../src/core/broker/queues/dispatch/lease-draft.ts";
import type { JobBatch } from "../../../../../src/core/broker/queues/leader/job-batch.ts";

/** Each letter is a record. The record `c` has a job id. */
const batchOf = (from: number, letters: string, isContiguous = true): JobBatch => ({
  from,
  to: from + letters.length,
  bytes: letters.length,
  isContiguous,
  positionOf: (offset) => offset - from,
  problem: () => undefined,
  key: () => 0,
  job: () => assert.fail("a draft needs only the options"),
  options: (position) => (letters[position] === "c" ? ({ jobId: "id" } as IndexedJob) : undefined),
  tenant: () => 0,
  baseTimestampMs: (position) => 1_000 + from + position,
  acceptedMs: () => 0,
  slice: (first, last) => Buffer.from(letters.slice(first, (isContiguous ? last : first) + 1)),
  size: () => 1,
});

function mixedDraft() {
  const [appended, carried] = [batchOf(10, "abcde"), batchOf(0, "xy", false)];
  const draft = new LeaseDraft();
  draft.add(appended, 10, 0, 0, 0);
  draft.add(appended, 11, 0, 77, 0);
  draft.add(appended, 12, 5, 0, 0);
  draft.add(appended, 14, 0, 0, 0, 8_000);
  draft.add(carried, 0, 0, 0, 2);
  draft.add(carried, 1, 0, 0, 0);
  return draft;
}

test("a delivery has everything about each job at the job's place, without the refused ones", () => {
  for (const refused of [[], [10], [11], [14, 1]]) {
    const offsets = [10, 11, 12, 14, 0, 1];
    const kept = <Value>(values: Value[]) =>
      values.filter((_, at) => !refused.some((offset) => offset === offsets[at]));
    assert.deepEqual(mixedDraft().takeDelivery(3, 9, refused, 7_000), {
      partition: 3,
      leaseId: 9,
      offsets: kept(offsets),
      baseTimestampsMs: kept([1_010, 1_011, 1_012, 1_014, 1_000, 1_001]),
      earlierAttempts: kept([0, 0, 0, 0, 2, 0]),
      priorities: kept([0, 0, 5, 0, 0, 0]),
      jobIds: kept(["", "", "id", "", "", ""]),
      records: Buffer.from(kept([..."abcexy"]).join("")),
      alone: false,
      expiresMs: refused.includes(14) ? [] : kept([0, 0, 0, 8_000, 0, 0]),
      sentMs: refused.includes(14) ? 0 : 7_000,
    });
  }
});

test("a list that says nothing about any delivered job is empty", () => {
  const { earlierAttempts, priorities, jobIds } = mixedDraft().takeDelivery(3, 9, [12, 0], 0);
  assert.deepEqual([earlierAttempts, priorities, jobIds], [[], [], []]);
});

test("after its delivery, a draft still knows what its grant needs", () => {
  const draft = mixedDraft();
  draft.takeDelivery(3, 9, [11], 0);
  assert.deepEqual(draft.sorted(), {
    offsets: [0, 1, 10, 11, 12, 14],
    priorities: [0, 0, 0, 0, 5, 0],
    keys: [0, 0, 0, 77, 0, 0],
    tenants: undefined,
  });
  assert.deepEqual([draft.keyOf(11), draft.keyOf(1)], [77, 0]);
});
