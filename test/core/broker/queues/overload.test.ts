import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../../src/base/errors.ts";
import { NO_JOB_OPTIONS } from "../../../../src/base/queues/job-options.ts";
import { defaultQueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import { Queues } from "../../../../src/core/cluster/metadata/queues.ts";
import { batchOf } from "../../../support/batches.ts";
import { AT, fixture } from "../fixture.ts";

const BATCH = batchOf(["x".repeat(1_000)]);

/**
 * A broker with room for 100 batches, none of which commits. Returns the function that offers it a batch and returns
 * the refusal.
 */
function overloaded(hasGroup: boolean): (priority: number) => QuireError | undefined {
  const queues = new Queues();
  const group = {
    id: 1,
    topic: AT.topic,
    name: "workers",
    latestPartitions: 0,
    settings: defaultQueueSettings(AT.topic, "workers"),
  };
  queues.restore({ queues: { nextId: 2, version: 1, groups: hasGroup ? [group] : [], schedules: [] } });
  const { dataPlane, replica } = fixture({ queues: () => queues, inflightBytesMax: 100 * BATCH.body.length });
  replica.commitsAtOnce = false;
  return (priority) => {
    let refusal: QuireError | undefined;
    const jobs = priority === 0 ? undefined : [{ position: 0, options: { ...NO_JOB_OPTIONS, priority } }];
    dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch: BATCH, jobs }, (outcome) => {
      refusal = outcome as QuireError;
    });
    return refusal;
  };
}

test("an overloaded broker refuses the lowest priorities first, with a time to wait", () => {
  const offer = overloaded(true);
  const admitted = [0, 5, 9].map((priority) => {
    let count = 0;
    while (offer(priority) === undefined) count += 1;
    return count;
  });
  assert.deepEqual(admitted, [50, 25, 20]);
  const refusal = offer(0);
  assert.deepEqual([refusal?.reason, refusal?.retryAfterMs, refusal?.details["priority"]], ["THROTTLED", 100, 0]);
});

test("a topic without queue groups may use all of the memory, as before", () => {
  const offer = overloaded(false);
  for (let count = 0; count < 100; count++) assert.equal(offer(0), undefined);
});
