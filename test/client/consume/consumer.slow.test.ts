import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { HandlerFailure, type ReceivedRecord, text } from "../../../src/client/index.ts";
import { connectTo, gate, until, withRecords } from "../harness.ts";

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Records the values that its handler gets. Each value begins with its partition. */
class Handled {
  readonly all: string[] = [];
  readonly handler = (record: ReceivedRecord<string>): void => {
    this.all.push(record.value);
  };

  inOrder(partition: number): string[] {
    return this.all.filter((value) => value.startsWith(`${partition}:`));
  }
}

const numbered = (partition: number, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${partition}:${at}`);

test("a single consumer processes all partitions in order and commits all records", async (context) => {
  const { cluster, topic } = await withRecords(context, 3, 50);
  const handled = new Handled();
  const consumer = await topic.consume("g", handled.handler, { commitIntervalMs: 5 });
  await until(() => handled.all.length === 150, "all records are handled");
  for (const partition of [0, 1, 2]) assert.deepEqual(handled.inOrder(partition), numbered(partition, 50));
  await until(() => consumer.assignment().every(({ committed }) => committed === 50), "all records are committed");
  for (const partition of [0, 1, 2]) assert.equal(cluster.groups.committed("g", `t/${partition}`), 50);
  assert.deepEqual(
    consumer
      .assignment()
      .map(({ partition, position, committed, highWatermark }) => [partition, position, committed, highWatermark]),
    [0, 1, 2].map((partition) => [partition, 50, 50, 50]),
  );
  await consumer.close();
  await consumer.done;
  assert.equal(cluster.groups.group("g").members.size, 0);
});

test("the next consumer of a group continues at the committed offset", async (context) => {
  const { topic } = await withRecords(context, 1, 10);
  const first = new Handled();
  const one = await topic.consume("g", first.handler);
  await until(() => first.all.length === 10, "all records are handled");
  await one.close();
  await topic.send("0:10", { partition: 0 });
  const second = new Handled();
  const two = await topic.consume("g", second.handler);
  await until(() => second.all.length > 0, "the new record is handled");
  await two.close();
  assert.deepEqual(second.all, ["0:10"]);
});

test("a second member begins in its partition when the first one has finished and committed the record in progress", async (context) => {
  const { cluster, topic } = await withRecords(context, 2, 5);
  const barrier = gate();
  const first: string[] = [];
  const aborted: number[] = [];
  const one = await topic.consume("g", async (record, { signal }) => {
    if (record.offset === 3) await barrier.opened;
    first.push(record.value);
    if (signal.aborted) aborted.push(record.partition);
  });
  await until(() => first.length === 6, "both handlers have begun the fourth record");
  const second = new Handled();
  const two = await topic.consume("g", second.handler);
  await sleep(50);
  assert.deepEqual(second.all, [], "the second member waits for the first one");
  barrier.open();
  await until(() => first.length + second.all.length === 10, "all records are handled");
  assert.deepEqual(second.all, ["1:4"], "the second member continues after the record in progress");
  assert.deepEqual(aborted, []);
  assert.equal(cluster.groups.committed("g", "t/1"), 5 - 1 + (second.all.length === 1 ? 0 : 1));
  await Promise.all([one.close(), two.close()]);
  assert.equal(cluster.groups.committed("g", "t/1"), 5);
});

test("close waits for the record in progress, commits it and leaves the group", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 10);
  const barrier = gate();
  const handled: number[] = [];
  const consumer = await topic.consume(
    "g",
    async ({ offset }) => {
      handled.push(offset);
      if (offset === 2) await barrier.opened;
    },
    { commitIntervalMs: 60_000 },
  );
  await until(() => handled.length === 3, "the third record is in progress");
  const closed = consumer.close();
  await sleep(30);
  assert.equal(cluster.groups.group("g").members.size, 1, "close waits for the handler");
  barrier.open();
  await closed;
  assert.deepEqual(
    [handled, cluster.groups.committed("g", "t/0"), cluster.groups.group("g").members.size],
    [[0, 1, 2], 3, 0],
  );
});

test("a handler is aborted after the drain timeout, and its record is not committed", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 3);
  const consumer = await topic.consume(
    "g",
    (_, { signal }) =>
      new Promise((_resolve, reject) => signal.addEventListener("abort", () => reject(new Error("stopped")))),
    { drainTimeoutMs: 20 },
  );
  await until(() => consumer.assignment()[0]?.position === 0, "the handler has been called");
  await sleep(20);
  await consumer.close();
  await consumer.done;
  assert.equal(cluster.groups.committed("g", "t/0"), undefined);
});

test("a handler that throws is called again, and then the consumer ends with a failure that names the record", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 10);
  const attempts: number[] = [];
  const consumer = await topic.consume(
    "g",
    ({ offset }, { attempt }) => {
      if (offset !== 4) return;
      attempts.push(attempt);
      throw new Error("poison");
    },
    { retries: { attempts: 3, delayMsMin: 1, delayMsMax: 2 } },
  );
  await assert.rejects(consumer.done, (error: HandlerFailure) => {
    assert.ok(error instanceof HandlerFailure);
    assert.deepEqual(
      [error.topic, error.partition, error.offset, error.attempts, (error.cause as Error).message],
      ["t", 0, 4, 3, "poison"],
    );
    return true;
  });
  assert.deepEqual(attempts, [1, 2, 3]);
  assert.deepEqual([cluster.groups.committed("g", "t/0"), cluster.groups.group("g").members.size], [4, 0]);
});

test("an error that ends a consumer is an unhandled rejection if the program ignores done", async (context) => {
  const { topic } = await withRecords(context, 1, 1);
  const others = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  const unhandled: unknown[] = [];
  process.on("unhandledRejection", (error) => unhandled.push(error));
  try {
    await topic.consume("g", () => assert.fail("poison"), { retries: { attempts: 1 } });
    await until(() => unhandled.length > 0, "the rejection is reported");
  } finally {
    process.removeAllListeners("unhandledRejection");
    for (const listener of others) process.on("unhandledRejection", listener);
  }
  assert.ok(unhandled[0] instanceof HandlerFailure);
});

test("a record that fails in every attempt is skipped or sent to the dead-letter topic", async (context) => {
  const { cluster, quire, clock, topic } = await withRecords(context, 1, 3);
  cluster.createTopic("dead");
  const failing = async ({ offset }: { offset: number }): Promise<void> => {
    if (offset === 1) throw new Error("poison");
  };
  const retries = { attempts: 2, delayMsMin: 1, delayMsMax: 1 };
  const skipping = await topic.consume("skip", failing, { retries, onFailure: "skip" });
  const sending = await topic.consume("send", failing, { retries, onFailure: { deadLetter: "dead" } });
  await until(
    () => ["skip", "send"].every((group) => cluster.groups.committed(group, "t/0") === 3),
    "both groups have committed all records",
  );
  await Promise.all([skipping.close(), sending.close()]);
  let dead: ReceivedRecord<string> | undefined;
  for await (const record of quire.topic<string>("dead", { serializer: text }).read({ to: "latest" })) dead = record;
  assert.equal(dead?.value, "0:1");
  const headers = Object.fromEntries(
    (dead?.headers ?? []).map(({ key, value }) => [key.replace("quire-dead-letter-", ""), value.toString()]),
  );
  const { "timestamp-ms": at, ...others } = headers;
  assert.ok(Number(at) > 0);
  assert.deepEqual(others, { topic: "t", partition: "0", offset: "1", group: "send", attempts: "2", error: "poison" });
  await assert.rejects(clock.hurry(topic.consume("g", failing, { onFailure: { deadLetter: "nowhere" } })), {
    reason: "TOPIC_NOT_FOUND",
  });
  await assert.rejects(topic.consume("g", failing, { onFailure: { deadLetter: "t" } }), { reason: "INVALID_SETTING" });
});

test("with commit before, each record is committed before it is handled", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 250);
  const early: number[] = [];
  let handled = 0;
  const consumer = await topic.consume(
    "g",
    ({ offset }) => {
      handled += 1;
      if ((cluster.groups.committed("g", "t/0") ?? 0) <= offset) early.push(offset);
    },
    { commit: "before" },
  );
  await until(() => handled === 250, "all records are handled");
  assert.deepEqual(early, []);
  await consumer.close();
});

test("with manual commits, records without a commit come again", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 10);
  let handled = 0;
  const consumer = await topic.consume(
    "g",
    async ({ offset }, { attempt }) => {
      handled += 1;
      assert.equal(attempt, 1);
      return offset;
    },
    { commit: "manual" },
  );
  await until(() => handled === 10, "all records are handled");
  await consumer.close();
  assert.equal(cluster.groups.committed("g", "t/0"), undefined);
  const done = gate();
  const again = await topic.consume(
    "g",
    async ({ offset }, handlerContext) => {
      if (offset !== 6) return;
      await handlerContext.commit();
      assert.equal(cluster.groups.committed("g", "t/0"), 7);
      done.open();
    },
    { commit: "manual" },
  );
  await done.opened;
  await again.close();
  const automatic = await topic.consume("g", (_, handlerContext) =>
    assert.rejects(handlerContext.commit(), { reason: "UNSUPPORTED" }),
  );
  await until(() => cluster.groups.committed("g", "t/0") === 10, "the other records are committed");
  await automatic.close();
});

test("a failed commit is repeated, and a commit of an old generation loses the partition", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 4);
  let failures = 2;
  cluster.groups.onCommit = () =>
    failures-- > 0 ? new QuireError("LEADER_UNKNOWN", "an election is under way") : undefined;
  const handled: number[] = [];
  const reasons: unknown[] = [];
  const consumer = await topic.consume(
    "g",
    async ({ offset }, { signal }) => {
      handled.push(offset);
      if (offset !== 4 || handled.length > 5) return;
      cluster.groups.assignToOtherMember("g", "t/0");
      await topic.send("0:5", { partition: 0 });
      signal.addEventListener("abort", () => reasons.push((signal.reason as QuireError).reason));
    },
    { commitIntervalMs: 1 },
  );
  await until(() => cluster.groups.committed("g", "t/0") === 4, "the commit succeeds after retries");
  await topic.send("0:4", { partition: 0 });
  await until(() => consumer.assignment().length === 0, "the partition is lost");
  assert.equal(cluster.groups.committed("g", "t/0"), 4);
  cluster.groups.group("g").owners.clear();
  cluster.groups.rebalance("g");
  await until(() => cluster.groups.committed("g", "t/0") === 6, "the consumer continues at the committed offset");
  assert.deepEqual(reasons, ["STALE_GENERATION"]);
  assert.ok(handled.filter((offset) => offset === 4).length === 2, "the record that was not committed comes again");
  await consumer.close();
});

test("a group from latest gets every record after its first consumer has joined, also in the next consumer", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 5);
  const handled = new Handled();
  const consumer = await topic.consume("g", handled.handler, { from: "latest" });
  await until(() => cluster.groups.committed("g", "t/0") === 5, "the start offset is committed");
  await consumer.close();
  await topic.send("0:5", { partition: 0 });
  const next = await topic.consume("g", handled.handler, { from: "latest" });
  await until(() => handled.all.length === 1, "the new record is handled");
  await next.close();
  assert.deepEqual(handled.all, ["0:5"]);
});

test("a group continues at the earliest record, with a warning, if its next records were deleted", async (context) => {
  const { cluster } = await withRecords(context, 1, 10);
  cluster.groups.group("g").offsets.set("t/0", { offset: 2, generation: 0 });
  cluster.partition("t", 0).logStart = 6;
  const warnings: string[] = [];
  const logger = {
    debug() {},
    info() {},
    error() {},
    warn: (_: object, message: string) => warnings.push(message),
    child: () => logger,
  };
  const { quire } = await connectTo(context, { brokers: cluster.addresses, logger });
  const handled: number[] = [];
  await quire.topic("t").consume("g", ({ offset }) => handled.push(offset));
  await until(() => handled.length === 4, "the other records are handled");
  assert.deepEqual([handled, warnings.length], [[6, 7, 8, 9], 1]);
});

test("with from latest, the offset after deleted records is committed before the next record arrives", async (context) => {
  const { cluster, topic } = await withRecords(context, 1, 10);
  const handled = new Handled();
  cluster.groups.group("g").offsets.set("t/0", { offset: 8, generation: 0 });
  const consumer = await topic.consume("g", handled.handler, { from: "latest" });
  await until(() => cluster.groups.committed("g", "t/0") === 10, "the existing records are committed");
  consumer.pause();
  for (let at = 10; at < 15; at++) await topic.send(`0:${at}`, { partition: 0 });
  cluster.partition("t", 0).logStart = 12;
  consumer.resume();
  await until(() => cluster.groups.committed("g", "t/0") === 15, "the offset after the deleted records is committed");
  await topic.send("0:15", { partition: 0 });
  await until(() => handled.all.length === 3, "the next record is handled");
  await consumer.close();
  assert.deepEqual(handled.all, ["0:8", "0:9", "0:15"]);
});

test("partitions can be paused and resumed together or separately", async (context) => {
  const { topic } = await withRecords(context, 2, 3);
  const handled = new Handled();
  const consumer = await topic.consume("g", handled.handler);
  await until(() => handled.all.length === 6, "all records are handled");
  consumer.pause();
  for (const partition of [0, 1]) await topic.send(`${partition}:3`, { partition });
  await sleep(50);
  assert.equal(handled.all.length, 6);
  consumer.resume([{ topic: "t", partition: 0 }]);
  consumer.pause([{ topic: "t", partition: 1 }]);
  await sleep(30);
  assert.equal(handled.all.length, 6, "all partitions are still paused");
  consumer.resume();
  await until(() => handled.all.length === 8, "both partitions continue");
  consumer.pause([{ topic: "t", partition: 1 }]);
  for (const partition of [0, 1]) await topic.send(`${partition}:4`, { partition });
  await until(() => handled.all.length === 9, "one partition continues");
  await sleep(30);
  assert.deepEqual(handled.inOrder(1), numbered(1, 4));
  await consumer.close();
});

test("a record that waits for another partition to finish is not handled if the consumer is paused meanwhile", async (context) => {
  const { topic } = await withRecords(context, 2, 1);
  const barrier = gate();
  const handled: number[] = [];
  const consumer = await topic.consume(
    "g",
    async ({ partition }) => {
      handled.push(partition);
      await barrier.opened;
    },
    { concurrency: 1 },
  );
  await until(() => handled.length === 1, "one record is being handled");
  consumer.pause();
  barrier.open();
  await until(() => consumer.assignment().some(({ position }) => position === 1), "the record is handled");
  await consumer.close();
  assert.equal(handled.length, 1);
});

test("a partition whose next record waits for a slow handler of another partition can be released", async (context) => {
  const { topic } = await withRecords(context, 2, 100);
  const barrier = gate();
  let isBlocked = false;
  const slow = async ({ partition }: { partition: number }): Promise<void> => {
    if (partition !== 0) return;
    isBlocked = true;
    await barrier.opened;
  };
  const first = await topic.consume("g", slow, { concurrency: 1 });
  await until(() => isBlocked, "a handler is running");
  const second = await topic.consume("g", () => {});
  await until(() => second.assignment().length === 1, "the second consumer has the other partition");
  barrier.open();
  await Promise.all([first.close(), second.close()]);
});

test("concurrency limits how many partitions are processed at the same time", async (context) => {
  const { topic } = await withRecords(context, 4, 5);
  let running = 0;
  let runningMax = 0;
  let handled = 0;
  const consumer = await topic.consume(
    "g",
    async () => {
      runningMax = Math.max(runningMax, ++running);
      await sleep(2);
      running -= 1;
      handled += 1;
    },
    { concurrency: 2 },
  );
  await until(() => handled === 20, "all records are handled");
  assert.equal(runningMax, 2);
  await consumer.close();
});
