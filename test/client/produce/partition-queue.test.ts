import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionQueue, type QueuedBatch } from "../../../src/client/produce/partition-queue.ts";
import * as fc from "../../support/fast-check.ts";

interface Batch extends QueuedBatch {
  readonly name: string;
}
const batch = (name: string, lingersUntilMs = 0, deadlineMs = 1_000): Batch => ({
  name,
  order: -1,
  lingersUntilMs,
  deadlineMs,
  isReady: true,
  close: () => {},
});
const names = (batches: readonly Batch[]): string => batches.map((each) => each.name).join("");
const newQueue = (): PartitionQueue<Batch> => new PartitionQueue<Batch>({ inFlightMax: 3 });

function filled(text: string): PartitionQueue<Batch> {
  const made = newQueue();
  for (const name of text) made.begin(batch(name));
  made.close();
  return made;
}

function takeAll(from: PartitionQueue<Batch>, nowMs = 0): Batch[] {
  const taken: Batch[] = [];
  for (let next = from.take(nowMs, false); next !== undefined; next = from.take(nowMs, false)) taken.push(next);
  return taken;
}

test("the first batch is sent alone, and several after its acknowledgement", () => {
  const abcde = filled("abcde");
  const [a] = takeAll(abcde);
  assert.equal(names(abcde.inFlight), "a");
  abcde.acknowledged(a as Batch);
  assert.equal(names(takeAll(abcde)), "bcd");
});

test("an open batch is sent only when nothing is in flight", () => {
  const queue = newQueue();
  queue.begin(batch("a"));
  const a = queue.take(0, false) as Batch;
  queue.begin(batch("b"));
  assert.equal(queue.take(0, false), undefined);
  queue.acknowledged(a);
  assert.equal(queue.take(0, false)?.name, "b");
});

test("an open batch lingers, except during a flush", () => {
  const lingering = newQueue();
  lingering.begin(batch("a", 15));
  assert.equal(lingering.take(14, false), undefined);
  assert.equal(lingering.wakeMs(), 15);
  assert.equal(lingering.take(14, true)?.name, "a");
});

test("later batches wait for a closed one that is not ready, without a timer", () => {
  const queue = newQueue();
  const slow = { ...batch("a"), isReady: false };
  queue.begin(slow);
  assert.equal(queue.take(0, false), undefined);
  assert.equal(queue.open, undefined, "the batch is closed, so that it can become ready");
  queue.begin(batch("b"));
  assert.equal(queue.take(0, true), undefined);
  assert.equal(names(queue.batches()), "ab");
  assert.equal(queue.wakeMs(), undefined);
  slow.isReady = true;
  assert.equal(queue.take(0, false), slow);
  assert.equal(queue.take(0, false), undefined);
});

test("after a failure, the batches in flight are sent again in order once all are answered, the first one alone", () => {
  const abcd = filled("abcd");
  abcd.acknowledged(takeAll(abcd)[0] as Batch);
  const [b, c, d] = takeAll(abcd) as [Batch, Batch, Batch];
  abcd.failed(c);
  assert.equal(abcd.take(0, false), undefined);
  abcd.failed(d);
  abcd.failed(b);
  assert.equal(names(takeAll(abcd)), "b");
  assert.deepEqual(abcd.acknowledged(b), []);
  assert.equal(names(takeAll(abcd)), "cd");
});

test("a failed batch that a later one has overtaken is returned, to be rejected", () => {
  const abcd = filled("abcd");
  abcd.acknowledged(takeAll(abcd)[0] as Batch);
  const [b, c, d] = takeAll(abcd) as [Batch, Batch, Batch];
  abcd.failed(b);
  assert.equal(names(abcd.acknowledged(c)), "b");
  abcd.failed(d);
  assert.equal(names(takeAll(abcd)), "d");
});

test("an expired batch leaves the queue unless it is in flight", () => {
  const queue = newQueue();
  queue.begin(batch("a", 0, 10));
  queue.begin(batch("b", 0, 10));
  queue.begin(batch("c", 0, 30));
  takeAll(queue);
  assert.equal(names(queue.expire(9)), "");
  assert.equal(names(queue.expire(10)), "ab");
  assert.equal(names(queue.inFlight), "a");
  assert.equal(names(queue.batches()), "ac");
});

const steps = fc.array(fc.constantFrom("begin", "begin", "begin", "take", "take", "refuse", "lose", "drop"), {
  maxLength: 200,
});

test("property: through refusals and losses, batches are written in order, and each one is acknowledged or still queued", async () => {
  await fc.assert(
    fc.property(steps, (script) => {
      const queue = newQueue();
      const log: number[] = [];
      let acknowledged = 0;
      let begun = 0;
      // The batches that a broker with support for runs has received and not handled.
      let stream: { readonly batch: Batch; readonly run: number }[] = [];
      let brokenRun = 0;
      for (const step of script) {
        for (let next = queue.take(0, false); next !== undefined; next = queue.take(0, false))
          stream.push({ batch: next, run: queue.run });
        assert.ok(queue.inFlight.length <= 3);
        if (step === "begin") queue.begin(batch(String(begun++)));
        const [first] = stream;
        if (step === "begin" || first === undefined) continue;
        const taken = step !== "drop" && step !== "refuse" && first.run !== brokenRun;
        if (taken) log.push(first.batch.order);
        if (step === "lose" || step === "drop") {
          // The connection has ended. With "lose", the oldest batch was handled before, but its answer is lost.
          for (const each of stream) queue.failed(each.batch);
          stream = [];
          continue;
        }
        stream.shift();
        if (taken) {
          acknowledged += 1;
          assert.deepEqual(queue.acknowledged(first.batch), []);
        } else {
          brokenRun = first.run;
          queue.failed(first.batch);
        }
      }
      const written = [...new Set(log)];
      assert.deepEqual(
        written,
        [...written].sort((a, b) => a - b),
      );
      assert.equal(acknowledged + queue.batches().length, begun);
    }),
    { numRuns: 1_000 },
  );
});

test("after a rejected batch that may have been written, the next one begins a new run", () => {
  const abc = filled("abc");
  const a = abc.take(0, false) as Batch;
  abc.rejected(a, true);
  const b = abc.take(0, false) as Batch;
  assert.equal(abc.run, 1);
  abc.rejected(b, false);
  assert.equal(abc.take(0, false)?.name, "c");
  assert.equal(abc.run, 2);
});
