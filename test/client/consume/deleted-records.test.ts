import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { text } from "../../../src/client/index.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { connected, gate, until } from "../harness.ts";

for (const isFollowed of [false, true])
  test(`a partition that is released before deleted records, ${isFollowed ? "with" : "without"} later ones, is committed up to the next record`, async (context) => {
    const warnings: string[] = [];
    const logger = {
      debug() {},
      info() {},
      error() {},
      warn: (_: object, message: string) => warnings.push(message),
      child: () => logger,
    };
    const { cluster, quire } = await connected(context, { logger });
    cluster.createTopic("t", 1);
    const topic = quire.topic<string>("t", { serializer: text });
    await topic.sendAll(["0", "1"], { partition: 0 });
    const [busy, barrier] = [gate(), gate()];
    cluster.groups.group("g").offsets.set("t/0", { offset: 0, generation: 0 });
    const handler = async ({ offset }: { offset: number }): Promise<void> => {
      if (offset !== 1) return;
      busy.open();
      await barrier.opened;
    };
    const consumer = await topic.consume("g", handler, { from: "latest" });
    await busy.opened;
    const log = cluster.partition("t", 0);
    log.batches.length = 0;
    log.nextOffset = 5;
    log.logStart = 5;
    const started = (): number =>
      cluster.brokers.reduce((sum, { subscriptionsStarted }) => sum + subscriptionsStarted, 0);
    const before = started();
    cluster.elect("t", 0, log.leader === 2 ? 1 : 2);
    await until(() => warnings.length > 0, "the broker has refused to read deleted records");
    await until(() => started() > before, "the new leader is read");
    // The broker runs in this process, so its message arrives within the next turns.
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setTimeout(resolve, 5));
    if (isFollowed) for (let at = 5; at < 8; at++) await topic.send(`${at}`, { partition: 0 });
    const closed = consumer.close();
    barrier.open();
    await closed;
    assert.equal(cluster.groups.committed("g", "t/0"), 5);
  });

test("a consumer whose handler outlasts the deletion of its topic ends with a later error in the new topic", async (context) => {
  const warnings: string[] = [];
  const { cluster, quire } = await connected(context, { logger: recordingLogger(warnings) });
  cluster.createTopic("t", 2);
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("slow", { partition: 0 });
  const [busy, barrier] = [gate(), gate()];
  const consumer = await topic.consume("g", () => {
    busy.open();
    return barrier.opened;
  });
  const ended = assert.rejects(consumer.done, { reason: "CORRUPT_BATCH" });
  await busy.opened;
  cluster.topics.delete("t");
  cluster.changed();
  cluster.groups.rebalance("g");
  await until(
    () => warnings.length > 0 && !cluster.groups.group("g").owners.has("t/1"),
    "the idle partition is released",
  );
  cluster.createTopic("t", 2);
  const { subscriptionsStarted } = cluster.broker(2);
  cluster.groups.rebalance("g");
  await until(() => cluster.broker(2).subscriptionsStarted > subscriptionsStarted, "the new topic is read");

  Object.defineProperty(cluster.partition("t", 1), "logStart", {
    get: () => assert.fail(new QuireError("CORRUPT_BATCH", "the log is damaged")),
  });
  cluster.elect("t", 1, 3);

  await until(
    () => warnings.some((warning) => warning.startsWith("an error ends the consumer")),
    "the error is reported",
  );
  barrier.open();
  await ended;
});
