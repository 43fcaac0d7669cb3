import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { bytes } from "../../../src/client/index.ts";
import { connected, gate, until } from "../harness.ts";

const WINDOW_BYTES = 65_536;
const RECORD_BYTES = 10_000;

/** One broker leads all partitions, and each record is a batch. */
async function onOneBroker(context: TestContext, partitions: number) {
  const barrier = gate();
  context.after(barrier.open);
  const { cluster, quire } = await connected(context, { readAheadBytes: WINDOW_BYTES }, 1);
  cluster.createTopic("t", partitions);
  const topic = quire.topic("t", { serializer: bytes });
  const handled = Array.from({ length: partitions }, (): number[] => []);
  const blocked = new Set<number>();
  return {
    topic,
    barrier,
    blocked,
    sentBytes: () => cluster.broker(1).sentBytes,
    async fill(partition: number, records: number) {
      for (let at = 0; at < records; at++) await topic.send(new Uint8Array(RECORD_BYTES), { partition });
    },
    /** Only partition 0 passes the barrier while it is closed. */
    consume: () =>
      topic.consume("g", async ({ partition, offset }) => {
        if (partition > 0) blocked.add(partition);
        await (partition > 0 ? barrier.opened : nextTurn());
        handled[partition]?.push(offset);
      }),
    async untilHandled(partition: number, records: number) {
      await until(() => handled[partition]?.at(-1) === records - 1, `partition ${partition} is finished`);
      assert.deepEqual(handled[partition], [...Array(records).keys()]);
    },
  };
}

test("a backlog beside an idle partition is sent once", async (context) => {
  const { fill, consume, untilHandled, sentBytes } = await onOneBroker(context, 2);
  await fill(0, 100);
  await consume();
  await untilHandled(0, 100);
  assert.equal(Math.floor(sentBytes() / RECORD_BYTES), 100);
});

test("backlogs that fill the memory beside an idle partition are sent about once", async (context) => {
  const { fill, topic, sentBytes } = await onOneBroker(context, 15);
  for (let partition = 1; partition < 15; partition++) await fill(partition, 30);
  const running: (() => void)[] = [];
  await topic.consume("g", ({ offset }) =>
    offset < 25 ? new Promise<void>((resolve) => running.push(resolve)) : undefined,
  );
  // The handlers are slower than the network: none ends before all have a record.
  for (let offset = 0; offset < 25; offset++) {
    await until(() => running.length === 14, "all handlers are running");
    for (const resolve of running.splice(0)) resolve();
  }
  assert.ok(sentBytes() < 1.2 * 14 * 30 * RECORD_BYTES, `${sentBytes()} bytes were sent`);
});

test("slow partitions do not delay the others, and their memory is bounded", async (context) => {
  const { fill, consume, untilHandled, sentBytes, barrier } = await onOneBroker(context, 6);
  for (let partition = 0; partition < 6; partition++) await fill(partition, 40);
  await consume();
  await untilHandled(0, 40);
  assert.ok(sentBytes() < 40 * RECORD_BYTES + 5 * WINDOW_BYTES + 100_000, `${sentBytes()} bytes were sent`);
  barrier.open();
  for (let partition = 1; partition < 6; partition++) await untilHandled(partition, 40);
});

test("blocked partitions with one batch each do not keep the credit from the others", async (context) => {
  const { fill, consume, untilHandled, blocked, barrier } = await onOneBroker(context, 8);
  for (let partition = 1; partition < 8; partition++) await fill(partition, 1);
  await consume();
  await until(() => blocked.size === 7, "seven handlers are blocked");
  await fill(0, 20);
  await untilHandled(0, 20);
  barrier.open();
});

test("blocked partitions that fill the memory give up batches, and later get each record once", async (context) => {
  const { fill, consume, untilHandled, blocked, barrier } = await onOneBroker(context, 13);
  for (let partition = 1; partition < 13; partition++) await fill(partition, 15);
  await consume();
  await until(() => blocked.size === 12, "twelve handlers are blocked");
  await fill(0, 20);
  await untilHandled(0, 20);
  barrier.open();
  for (let partition = 1; partition < 13; partition++) await untilHandled(partition, 15);
});
