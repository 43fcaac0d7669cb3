/** Answers in which the comparison with RocketMQ has found Quire wrong. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { MessageType, protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { RequestCode, ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { halfProducer } from "../support/half-producer.ts";
import { sendFields } from "../support/remoting-client.ts";
import { batchBody } from "../support/remoting-frames.ts";
import { pullFrom, sendBack, subscribe } from "../support/remoting-pulls.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";

let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
before(async () => {
  mq = await startRocketmqCluster();
});
after(() => mq[Symbol.asyncDispose]());

const create = (topic: string) => mq.quire.topic(topic).create({ partitions: 1 });

async function receive(name: string) {
  const { messages } = await mq.raw().receive({
    group: { name: "Grpc" },
    messageQueue: { topic: { name } },
    batchSize: 32,
    invisibleDuration: protoTimeOf(60_000),
    longPollingTimeout: protoTimeOf(500),
  });
  return messages.map(({ systemProperties }) => systemProperties);
}

test("the answer to a send repeats the message's id, and lets the Go client write its trace", async () => {
  await create("Sent");
  const { fields } = await mq.remoting().send("Sent", "order", { properties: { UNIQ_KEY: "ID1" } });
  assert.deepEqual(
    [fields["transactionId"], fields["MSG_REGION"], fields["TRACE_ON"]],
    ["ID1", "DefaultRegion", "true"],
  );
  const message = { topic: { name: "Sent" }, body: Buffer.from("order"), systemProperties: { messageId: "ID2" } };
  assert.equal((await mq.raw().ok("SendMessage", { messages: [message] })).entries[0]?.transactionId, "ID2");
});

test("a query for the offset of a missing or invalid queue is answered at every broker", async () => {
  await create("Queried");
  for (const nodeId of [1, 2, 3]) {
    const codeFor = async (topic: string, queueId: number) =>
      (await mq.remoting(nodeId).request(RequestCode.QUERY_CONSUMER_OFFSET, { consumerGroup: "G", topic, queueId }))
        .code;
    assert.equal(await codeFor("Missing", 0), ResponseCode.QUERY_NOT_FOUND);
    assert.equal(await codeFor("Queried", 1), ResponseCode.QUERY_NOT_FOUND);
    assert.equal(await codeFor("not valid", 0), ResponseCode.INVALID_PARAMETER);
  }
});

test("a pull that waits only briefly gets the stored messages, and one of a missing topic says so", async () => {
  await create("Pulled");
  await mq.remoting().send("Pulled", "order");
  for (const nodeId of [1, 2, 3])
    assert.deepEqual((await pullFrom(mq.remoting(nodeId), "Pulled", 0, { waitMs: 1 })).bodies, ["order"]);
  const bySubscription = { filter: null, fields: { expressionType: "SQL92" } };
  assert.equal((await pullFrom(mq.remoting(), "Missing", 0, bySubscription)).code, ResponseCode.TOPIC_NOT_EXIST);
});

test("both protocols show that a message was committed or had a delay level", async () => {
  await create("Typed");
  const producer = halfProducer(mq.raw(), "Typed");
  await producer.end(await producer.send(1), "COMMIT");
  await mq.remoting().send("Typed", "later", { properties: { DELAY: "1", KEYS: "a b " } });
  await mq.cluster.clock.advance(3_000);
  const [committed, delayed] = await receive("Typed");
  assert.deepEqual([committed?.messageType, delayed?.messageType], [MessageType.TRANSACTION, MessageType.DELAY]);
  assert.deepEqual(delayed?.keys, ["a", "b"]);
  const { messages } = await pullFrom(mq.remoting(), "Typed", 0);
  assert.deepEqual(
    messages.map(({ sysFlag }) => sysFlag),
    [8, 0],
  );
});

test("a request from another cluster names this one, and its reply keeps the fields of its send", async () => {
  await create("Asked");
  const [requester, responder] = [mq.remoting(1), mq.remoting(2)];
  const properties = { CORRELATION_ID: "1", REPLY_TO_CLIENT: "shop", CLUSTER: "DefaultCluster" };
  await requester.send("Asked", "charge", { properties });
  assert.equal((await pullFrom(responder, "Asked", 0)).messages[0]?.properties["CLUSTER"], "quire");
  const fields = sendFields("quire_REPLY_TOPIC", { properties, fields: { c: "TBW102", d: 4 } });
  await responder.request(RequestCode.SEND_REPLY_MESSAGE_V2, fields, "done");
  await mq.cluster.clock.advance(50);
  const { defaultTopic, defaultTopicQueueNums, unitMode } = requester.commands[0]?.fields ?? {};
  assert.deepEqual([defaultTopic, defaultTopicQueueNums, unitMode], ["TBW102", "4", "false"]);
});

test("a message that is returned again with a shorter delay does not wait for the longer one", async () => {
  await create("Returned");
  const client = mq.remoting();
  await client.send("Returned", "order", { properties: { UNIQ_KEY: "ID1" } });
  await subscribe(client, "G", { topic: "Returned" });
  const [message] = (await pullFrom(client, "Returned", 0)).messages;
  for (const delayLevel of [18, 1, 1]) await sendBack(client, "G", message, { delayLevel });
  await mq.cluster.clock.advance(3_000);
  assert.deepEqual((await pullFrom(client, "%RETRY%G", 0)).bodies, ["order"]);
});

test("a pull that does not wait never takes the end of an earlier read for the end of the queue", async () => {
  await create("Drained");
  const client = mq.remoting();
  const pull = (offset: number) => pullFrom(client, "Drained", offset, { fields: { maxMsgNums: 1 } });
  await client.request(
    RequestCode.SEND_BATCH_MESSAGE,
    sendFields("Drained"),
    batchBody([{ body: "a" }, { body: "b" }]),
  );
  assert.deepEqual((await pull(0)).range, [0, 2]);
  await client.send("Drained", "c");
  const { bodies, next, range } = await pull(1);
  assert.deepEqual([bodies, next, range], [["b"], 2, [0, 3]]);
});
