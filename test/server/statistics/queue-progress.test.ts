import assert from "node:assert/strict";
import { test } from "node:test";
import { noTotals } from "../../../src/core/broker/queues/state/group-state.ts";
import type { QueueGroupInfo } from "../../../src/core/cluster/queue-info.ts";
import type { QueueGroupReport } from "../../../src/core/links/broker-report.ts";
import { lifetimeCounts } from "../../../src/server/statistics/lifetime-counts.ts";
import { queueProgressOf } from "../../../src/server/statistics/queue-progress.ts";

test("the totals of an AMQP queue are unknown unless the leaders of all its partitions report them", () => {
  const receivedIn = (...counts: (number | undefined)[]) =>
    queueProgressOf(
      { amqp: {} } as QueueGroupInfo,
      2,
      counts.map((received) => ({ partitions: 1, received }) as QueueGroupReport),
    ).received;
  assert.deepEqual([receivedIn(3, 4), receivedIn(3), receivedIn(3, undefined)], [7, undefined, undefined]);
});

test("a rejected message counts as received while it is on its way to become a dead letter", () => {
  const jobs = { waiting: 3, delayed: 0, running: 0, retrying: 0 };
  const leaving = lifetimeCounts({ ...jobs, unwrittenDeadLetters: 1, totals: noTotals() });
  assert.deepEqual(
    leaving,
    lifetimeCounts({ ...jobs, unwrittenDeadLetters: 0, totals: { ...noTotals(), deadLettered: 1 } }),
  );
});
