import assert from "node:assert/strict";
import { test } from "node:test";
import { OffsetSet } from "../../../../src/core/broker/formats/offset-set.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { captureWithdrawn, restoreWithdrawn } from "../../../../src/core/broker/tiers/objects/withdrawn-jobs.ts";

test("a manifest has the newest replaced jobs that fit, and says where they begin", () => {
  const [lost, attached] = [new QueueState(), new QueueState()];
  for (let offset = 0; offset < 300_000; offset += 2) lost.idEffects.noteReplaced(offset);
  const jobs = captureWithdrawn(lost, 300_000) ?? assert.fail();
  restoreWithdrawn(attached, jobs, 300_000);
  assert.ok(jobs.knownFrom > 0 && jobs.knownFrom < 260_000);
  assert.equal(attached.idEffects.replaced.size, (300_000 - jobs.knownFrom) / 2);
});

test("records that were not uploaded cancel no new job, and replace no old one", () => {
  const [lost, attached, cancelled] = [new QueueState(), new QueueState(), new OffsetSet()];
  cancelled.add(4, 8);
  lost.cancelled.inherit("mail", cancelled);
  lost.idEffects.noteReplaced(1);
  restoreWithdrawn(attached, captureWithdrawn(lost, 9) ?? assert.fail(), 5);
  assert.deepEqual(
    [attached.cancelled.byName.get("mail")?.offsets.list(0, 9), attached.idEffects.replaced.size],
    [[4], 0],
  );
});
