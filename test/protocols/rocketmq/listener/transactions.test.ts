import assert from "node:assert/strict";
import { after, before, suite, test } from "node:test";
import { MIB } from "../../../../src/base/limits.ts";
import type { CreateTopicOptions } from "../../../../src/client/index.ts";
import { halfProducer, sortedValues } from "../support/half-producer.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";

suite("transactional messages", () => {
  let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
  let topics = 0;
  before(async () => {
    mq = await startRocketmqCluster({
      settings: {
        rocketmq: { transactionCheckAfterMs: 3_000, transactionCheckIntervalMs: 2_000, transactionChecksMax: 3 },
      },
    });
  });
  after(() => mq.cluster.stop());

  async function setUp(options: CreateTopicOptions = {}) {
    const topic = mq.quire.topic<number>(`orders${++topics}`);
    await topic.create({ partitions: 1, ...options });
    const at = (nodeId: number) => halfProducer(mq.raw(nodeId), topic.name);
    return { topic, first: at(1), second: at(2), third: at(3) };
  }

  test("an undecided one is invisible and holds up no other, and its first decision stands", async () => {
    const { topic, first, second, third } = await setUp();
    const [, committed, discarded] = [await first.send(1), await first.send(2), await first.send(3)];
    await topic.send(4);
    assert.equal(await first.end(committed, "TRANSACTION_RESOLUTION_UNSPECIFIED"), "OK");
    assert.deepEqual(await sortedValues(topic), [4]);
    for (const producer of [first, second, third]) {
      assert.deepEqual(
        [await producer.end(committed, "COMMIT"), await producer.end(discarded, "ROLLBACK")],
        ["OK", "OK"],
      );
      assert.deepEqual(
        [await producer.end(committed, "ROLLBACK"), await producer.end(discarded, "COMMIT")],
        ["BAD_REQUEST", "BAD_REQUEST"],
      );
    }
    assert.deepEqual(await sortedValues(topic), [2, 4]);
    const jobs: unknown[] = [];
    const worker = await topic.work("run", (value) => void jobs.push(value));
    await mq.until("a queue group gets the same records", () => jobs.length === 2);
    await worker.close();
    assert.deepEqual(jobs, [4, 2]);
  });

  test("a repeated send is delivered once: through another broker, after the commit, and after partitions were added", async () => {
    const { topic, first, second, third } = await setUp({ partitions: 2 });
    const values = [1, 2, 3, 4];
    const ids = await Promise.all(values.map((value) => first.send(value)));
    for (const [at, producer] of [second, third].entries()) {
      await topic.update({ partitions: 3 + at });
      assert.deepEqual(
        await Promise.all(values.map((value) => producer.send(value, { bornTimestamp: { seconds: at } }))),
        ids,
      );
      for (const id of ids) assert.equal(await producer.end(id, "COMMIT"), "OK");
    }
    await first.end(await first.send(5, { messageId: "ID1" }), "COMMIT");
    assert.deepEqual(await sortedValues(topic), [...values, 5]);
  });

  test("the sender is asked first, then other producers of the topic, until the checks are used up", async () => {
    const { topic, first, second, third } = await setUp();
    const [stranger, other, sender] = [await first.listen([]), await second.listen(), await third.listen([])];
    const id = await third.send(7, { tag: "paid" });
    await third.send(8, { orphanedTransactionRecoveryDuration: { seconds: 3_600 } });
    await mq.cluster.clock.advance(2_500);
    assert.deepEqual(sender(), []);
    await mq.cluster.clock.advance(16_000);
    assert.deepEqual([sender().length, other().length, stranger().length], [2, 1, 0]);
    for (const { transactionId, message } of [...sender(), ...other()]) {
      const { messageId, tag } = message?.systemProperties ?? {};
      assert.deepEqual(
        [transactionId, message?.topic?.name, String(message?.body), messageId, tag],
        [id, topic.name, "7", "ID7", "paid"],
      );
    }
    assert.equal(await second.end(id, "COMMIT"), "OK");
    assert.deepEqual(await sortedValues(topic), [7]);
  });

  test("bad requests get the protocol's status", async () => {
    const { first } = await setUp({ settings: { recordBytesMax: 4 * MIB } });
    for (const id of ["", "x", `0-${"a".repeat(32)}`, `9-${"a".repeat(32)}`])
      assert.equal(await first.end(id, "COMMIT"), "INVALID_TRANSACTION_ID");
    assert.equal(await first.codeOfSend(1, { messageGroup: "g" }), "MESSAGE_PROPERTY_CONFLICT_WITH_TYPE");
    assert.equal(await first.codeOfSend(1, { orphanedTransactionRecoveryDuration: { seconds: -1 } }), "BAD_REQUEST");
    assert.equal(await first.codeOfSend(1, {}, 2 * MIB), "MESSAGE_BODY_TOO_LARGE");
    assert.equal(await halfProducer(mq.raw(), "missing").codeOfSend(1), "TOPIC_NOT_FOUND");
    assert.equal(await (await setUp({ settings: { cleanup: "compact" } })).first.codeOfSend(1), "BAD_REQUEST");
  });
});
