import assert from "node:assert/strict";
import { test } from "node:test";
import type { QueueGroupInfo } from "../../../src/core/cluster/queue-info.js";
import type { QueueGroupReport } from "../../../src/core/links/broker-report.js";
import { queueProgressOf } from "../../../src/server/statistics/queue-progress.js";

test("the totals of an AMQP queue are unknown unless the leaders of all its partitions report them", () => {
  const receivedIn = (...counts: (number | undefined)[]) =>
    queueProgressOf(
      { amqp: {} } as QueueGroupInfo,
      2,
      counts.map((received) => ({ partitions: 1, received }) as QueueGroupReport),
    ).received;
  assert.deepEqual([receivedIn(3, 4), receivedIn(3), receivedIn(3, undefined)], [7, undefined, undefined]);
});
