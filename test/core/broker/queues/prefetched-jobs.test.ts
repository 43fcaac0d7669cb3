import assert from "node:assert/strict";
import { test } from "node:test";
import {
  concurrencyOfReports,
  concurrencyOfTakers,
  prefetchedJobs,
} from "../../../../src/core/broker/queues/prefetched-jobs.ts";

test("the concurrency of a broker's workers is unknown while a holder of jobs is gone or has stated none", () => {
  const takers = [{ workerId: "a", concurrency: 4 }, { workerId: "b", concurrency: 2 }, { workerId: "old" }];
  assert.deepEqual(
    [["a"], ["a", "old"], ["a", "gone"]].map((holders) => concurrencyOfTakers(takers, holders)),
    [6, undefined, undefined],
  );
});

test("a worker counts once although all leaders report it, and a leader with unknown workers hides the number", () => {
  const known = { running: 9, concurrency: 4 };
  assert.deepEqual(
    [known, { running: 0 }, { running: 1 }].map((other) => concurrencyOfReports([known, other])),
    [4, 4, undefined],
  );
});

test("only jobs beyond a known concurrency count as prefetched", () => {
  assert.deepEqual(
    [4, 9, 20, undefined].map((concurrency) => prefetchedJobs({ running: 9, concurrency })),
    [5, undefined, undefined, undefined],
  );
});
