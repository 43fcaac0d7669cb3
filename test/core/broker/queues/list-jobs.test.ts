import assert from "node:assert/strict";
import { test } from "node:test";
import type { Dispatcher } from "../../../../src/core/broker/queues/dispatch/dispatcher.ts";
import { listJobs } from "../../../../src/core/broker/queues/list-jobs.ts";
import { leaderOf } from "./leader/led-partition.ts";
import { Partition } from "./state/partition.ts";

test("a list is full although compaction has removed records that the group still counts as waiting", async () => {
  const partition = new Partition();
  partition.append(10);
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  const kept = [0, 5, 6, 9];
  const batch = { positionOf: () => 0, job: () => undefined, problem: () => "no content", acceptedMs: () => 0 };
  const batches = { load: async (offset: number) => (kept.includes(offset) ? batch : undefined) };
  const parts = { leases: { progress: new Map() }, filter: { end: 10, isSkipping: () => false } };
  const dispatcher = {
    state: partition.group(),
    partition: { ...leaderOf(partition).led, batches },
    ...parts,
  } as unknown as Dispatcher;
  const listed = async (countMax: number) =>
    (await listJobs(dispatcher, "waiting", 0, countMax)).map(({ offset }) => offset);

  assert.deepEqual(await listed(3), [0, 5, 6]);
  assert.deepEqual(await listed(5), kept);
});
