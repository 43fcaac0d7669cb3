import assert from "node:assert/strict";
import { test } from "node:test";
import { JobWaitlists } from "../../../../../src/core/broker/queues/dispatch/job-waitlists.ts";
import { upcomingJobs } from "../../../../../src/core/broker/queues/dispatch/upcoming-jobs.ts";
import type { JobBatch } from "../../../../../src/core/broker/queues/leader/job-batch.ts";
import { GroupState } from "../../../../../src/core/broker/queues/state/group-state.ts";

test("jobs of an ordered group are expected by their place in their key, including its jobs in earlier batches", () => {
  const keys = [100, 100, 100, 200, 100, 200, 200, 300];
  const waitlists = new JobWaitlists();
  for (const [offset, key] of keys.entries()) waitlists.add(offset, 0, key, key, 0);
  const batch = {
    positionOf: (offset: number) => offset,
    key: (at: number) => keys[at],
    problem() {},
    job() {},
  } as unknown as JobBatch;
  assert.deepEqual(
    upcomingJobs({ group: new GroupState(true, 0), waitlists }, batch, { from: 4, to: 8 }, 0),
    [7, 5, 6, 4],
  );
});
