import assert from "node:assert/strict";
import { after, before, suite, test } from "node:test";
import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { halfProducer, sortedValues } from "../../support/half-producer.ts";
import type { RemotingClient } from "../../support/remoting-client.ts";
import { parseMessages, type Texts } from "../../support/remoting-frames.ts";
import { startRocketmqCluster } from "../../support/rocketmq-cluster.ts";

const [UNKNOWN, COMMIT, ROLLBACK] = [0, 8, 12];

/** Sends numbers as transactional messages. The same number is a repetition. */
function producerOf(client: RemotingClient, topic: string, producerGroup: string) {
  const request = (value: number, more: Texts = {}) => {
    const properties = { TRAN_MSG: "true", PGROUP: producerGroup, UNIQ_KEY: `ID${value}`, ...more };
    return client.send(topic, String(value), { producerGroup, properties, fields: { f: 4 } });
  };
  return {
    client,
    request,
    async send(value: number, more?: Texts): Promise<string> {
      const { fields, remark } = await request(value, more);
      return fields["transactionId"] ?? assert.fail(remark);
    },
    /** Names no topic, like Java 4 and Go. */
    end: async (transactionId: string, commitOrRollback: number) =>
      (await client.request(RequestCode.END_TRANSACTION, { producerGroup, transactionId, commitOrRollback })).code,
    checks: () => client.commands.filter(({ code }) => code === RequestCode.CHECK_TRANSACTION_STATE),
  };
}

suite("transactional messages of Remoting producers", () => {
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

  async function setUp() {
    const topic = mq.quire.topic<number>(`shop.orders${++topics}`);
    await topic.create({ partitions: 2 });
    const name = `shop%orders${topics}`;
    const at = (nodeId: number, group = name) => producerOf(mq.remoting(nodeId), name, group);
    return { topic, name, at, first: at(1), second: at(2) };
  }

  test("a message appears once after its commit, whichever brokers get its repetitions and decisions", async () => {
    const { topic, first, second } = await setUp();
    const [open, committed, discarded] = [await first.send(1), await first.send(2), await first.send(3)];
    assert.equal(await second.send(2), committed);
    assert.equal(await first.end(open, UNKNOWN), ResponseCode.SUCCESS);
    assert.deepEqual(await sortedValues(topic), []);
    for (const producer of [second, first]) {
      assert.deepEqual([await producer.end(committed, COMMIT), await producer.end(discarded, ROLLBACK)], [0, 0]);
      assert.equal(await producer.send(2), committed);
    }
    assert.notEqual(await first.end(discarded, COMMIT), ResponseCode.SUCCESS);
    assert.deepEqual(await sortedValues(topic), [2]);
  });

  test("a one-way commit counts although its client closes at once", async () => {
    const { topic, first } = await setUp();
    const transactionId = await first.send(1);
    first.client.oneWay(RequestCode.END_TRANSACTION, { transactionId, commitOrRollback: COMMIT });
    first.client.end();
    await mq.cluster.clock.advance(500);
    assert.deepEqual(await sortedValues(topic), [1]);
  });

  test("a message object that is sent in a second transaction does not take the outcome of the first", async () => {
    const { topic, first, second } = await setUp();
    const earlier = await first.send(1);
    const later = await first.send(1, { __transactionId__: earlier });
    await first.end(earlier, ROLLBACK);
    await first.end(later, COMMIT);
    // The answer to this send is lost, and a check rolls it back.
    await first.end(await first.send(2), ROLLBACK);
    const again = await first.send(2);
    assert.equal(await second.send(2), again);
    await first.end(again, COMMIT);
    assert.deepEqual(await sortedValues(topic), [1, 2]);
  });

  test("forwarded messages with one id and body are separate transactions if their group or properties differ", async () => {
    const { at, first } = await setUp();
    const id = await first.send(1, { a: "1", b: "2", traceparent: "first" });
    assert.equal(await first.send(1, { traceparent: "second", b: "2", a: "1" }), id);
    assert.notEqual(await first.send(1, { a: "1", b: "3" }), id);
    assert.notEqual(await at(2, "Forwarders").send(1, { a: "1", b: "2" }), id);
  });

  test("a check reaches only the sender's producer group, and its answer repairs a lost commit", async () => {
    const { topic, name, at, first, second } = await setUp();
    const [stranger, grpcChecks] = [at(3, "Others"), await halfProducer(mq.raw(1), topic.name).listen()];
    for (const [value, producer] of [second, stranger].entries())
      await producer.send(value, { CHECK_IMMUNITY_TIME_IN_SECONDS: "3600" });
    const transactionId = await first.send(7, { TAGS: "paid", __transactionId__: "earlier" });
    first.client.close();
    await mq.cluster.clock.advance(2_500);
    assert.deepEqual(second.checks(), []);
    await mq.cluster.clock.advance(16_000);
    assert.deepEqual([second.checks().length, stranger.checks().length, grpcChecks().length], [3, 0, 0]);
    const { fields, body } = second.checks()[0] ?? assert.fail();
    const { topic: named, properties, body: value } = parseMessages(body)[0] ?? assert.fail();
    assert.deepEqual([fields["transactionId"], named, String(value)], [transactionId, name, "7"]);
    // Java refuses a check without these.
    assert.ok(fields["commitLogOffset"] && fields["tranStateTableOffset"]);
    // Go answers with the property `__transactionId__`.
    const { __BORNHOST, ...others } = properties;
    assert.deepEqual(others, {
      __transactionId__: transactionId,
      TRAN_MSG: "true",
      PGROUP: name,
      TRANSACTION_CHECK_TIMES: "1",
      UNIQ_KEY: "ID7",
      TAGS: "paid",
      CLUSTER: "quire",
      MSG_REGION: "DefaultRegion",
      TRACE_ON: "true",
    });
    await second.end(transactionId, COMMIT);
    assert.deepEqual(await sortedValues(topic), [7]);
  });

  test("bad sends and decisions are refused", async () => {
    const { first } = await setUp();
    for (const properties of [{ TIMER_DELAY_SEC: "1" }, { UNIQ_KEY: "" }, { CHECK_IMMUNITY_TIME_IN_SECONDS: "604801" }])
      assert.equal((await first.request(1, properties)).code, ResponseCode.MESSAGE_ILLEGAL);
    const id = await first.send(1, { CHECK_IMMUNITY_TIME_IN_SECONDS: "-1", DELAY: "3" });
    for (const wrong of ["x", id.replace(/@.*/, ""), `${id}/`, id.replace(/^\d/, "9")])
      assert.equal(await first.end(wrong, COMMIT), ResponseCode.INVALID_PARAMETER);
    assert.equal(await first.end(id, 4), ResponseCode.INVALID_PARAMETER);
  });
});
