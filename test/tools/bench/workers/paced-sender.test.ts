import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import type { SendAllOptions, SendAllResult, Topic } from "../../../../src/client/index.ts";
import { PacedSender } from "../../../../src/tools/bench/workers/paced-sender.ts";
import { RecordValues, stampOf } from "../../../../src/tools/bench/workers/record-values.ts";
import { SendSchedule } from "../../../../src/tools/bench/workers/send-schedule.ts";
import { WorkerCounters } from "../../../../src/tools/bench/workers/worker-counters.ts";

type SendAll = (values: Iterable<Uint8Array>, options: SendAllOptions<Uint8Array>) => Promise<SendAllResult>;

const RESULT: SendAllResult = { records: 0, partitions: new Map() };

function senderOf(
  sendAll: SendAll,
  { perSecond }: { readonly perSecond: number },
): { readonly sender: PacedSender; readonly counters: WorkerCounters } {
  const counters = new WorkerCounters();
  const records = { values: new RecordValues(100), nextKey: () => undefined, bytes: 100, rate: perSecond };
  return {
    sender: new PacedSender({ sendAll } as Topic<Uint8Array>, new SendSchedule(0, perSecond), records, counters),
    counters,
  };
}

test("each record of a fixed rate is sent once; above 20,000 per second, only some are timed from the time at which they were due", async () => {
  const stamps: number[] = [];
  const { sender, counters } = senderOf(
    async (values, { onProgress }) => {
      const sent = [...values].map((value) => stampOf(value as Buffer));
      stamps.push(...sent.filter((stamp) => stamp > 0));
      onProgress?.(sent.length - 1, 0);
      onProgress?.(sent.length, 1);
      return RESULT;
    },
    { perSecond: 60_000 },
  );
  await Promise.all(sender.sendDue(5));
  await Promise.all(sender.sendDue(5));
  const { records, bytes, failed, latenciesUs } = counters.report({ isRequested: false });
  assert.deepEqual([records, bytes, failed, latenciesUs.length], [300, 30_000, 0, 100]);
  assert.deepEqual(
    [1, 2, 3, 4, 5].map((ms) => stamps.filter((stamp) => stamp === ms).length),
    [20, 20, 20, 20, 20],
  );
});

test("while the client's buffer is full, records that become due are sent later", async () => {
  let room: () => void = () => {};
  const sizes: number[] = [];
  const { sender } = senderOf(
    async (values) => {
      let size = 0;
      for (const _ of values) {
        if (size === 0) await new Promise<void>((resolve) => (room = resolve));
        size += 1;
      }
      sizes.push(size);
      return RESULT;
    },
    { perSecond: 4_000 },
  );
  const first = sender.sendDue(2);
  assert.equal(first.length, 1);
  assert.deepEqual(sender.sendDue(3), []);
  room();
  await Promise.all(first);
  const second = sender.sendDue(3);
  assert.equal(second.length, 1);
  room();
  await Promise.all(second);
  assert.deepEqual(sizes, [4, 4]);
});

test("after an error, the refused records and those that were not sent count as failed", async () => {
  const { sender, counters } = senderOf(
    async (values, { onProgress }) => {
      for (const _ of values) break;
      onProgress?.(1, 0);
      throw new QuireError("BUFFER_FULL", "full");
    },
    { perSecond: 4_000 },
  );
  await Promise.all(sender.sendDue(1));
  const { records, failed, firstFailure } = counters.report({ isRequested: false });
  assert.deepEqual([records, failed, firstFailure], [1, 3, "BUFFER_FULL: full"]);
  assert.equal(sender.sendDue(2).length, 1, "the next records are sent");
});
