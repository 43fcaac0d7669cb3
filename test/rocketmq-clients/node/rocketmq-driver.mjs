// Makes the calls of ../driver.ts with the official Node client.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const load = createRequire(`${process.env.CLIENT_FOLDER}/`);
const { ConsumeResult, FilterExpression, Producer, PushConsumer, SimpleConsumer } = load("rocketmq-client-nodejs");
const { FilterType, TransactionResolution } = load(
  "./node_modules/rocketmq-client-nodejs/proto/apache/rocketmq/v2/definition_pb",
);

const objects = [];
const keep = (object) => objects.push(object) - 1;
const print = (line) => console.log(JSON.stringify(line));
const causesOf = (error) => (error.cause ? `${error}; ${causesOf(error.cause)}` : `${error}`);
const ask = ({ id }, message) =>
  new Promise((resolve) => print({ id, question: keep(resolve), message: describe(message) }));

function describe(message) {
  const { messageId: id, topic, body, tag, keys, properties, messageGroup, deliveryAttempt: attempt } = message;
  return {
    ref: keep(message),
    id,
    topic,
    body: body.toString("latin1"),
    tag,
    keys,
    properties: Object.fromEntries(properties),
    messageGroup,
    attempt,
  };
}

async function open(Client, { address, key }, options) {
  const client = new Client({
    endpoints: address,
    namespace: "",
    sessionCredentials: key && { accessKey: key.id, accessSecret: key.secret },
    ...options,
  });
  await client.startup();
  return keep(client);
}

const subscriptionOf = ({ group, topic, filter, sql }) => ({
  consumerGroup: group,
  subscriptions: new Map([[topic, new FilterExpression(filter, sql ? FilterType.SQL : FilterType.TAG)]]),
});

const operations = {
  producer: (call) =>
    open(Producer, call, {
      topic: call.topic,
      checker: { check: async (message) => TransactionResolution[await ask(call, message)] ?? null },
    }),
  simple: (call) => open(SimpleConsumer, call, { ...subscriptionOf(call), awaitDuration: call.seconds * 1_000 }),
  push: (call) =>
    open(PushConsumer, call, {
      ...subscriptionOf(call),
      messageListener: { consume: async (message) => ConsumeResult[await ask(call, message)] },
    }),
  async send({ client, topic, body, tag, keys, properties = {}, messageGroup, deliverAtMs, half }) {
    const message = {
      topic,
      body: Buffer.from(body, "latin1"),
      tag,
      keys,
      properties: new Map(Object.entries(properties)),
      messageGroup,
    };
    const transaction = half ? objects[client].beginTransaction() : undefined;
    const { messageId, recallHandle } = await objects[client].send(
      { ...message, deliveryTimestamp: deliverAtMs && new Date(deliverAtMs) },
      transaction,
    );
    return { id: messageId, recallHandle, ref: keep(transaction) };
  },
  recall: async ({ client, topic, recallHandle }) =>
    (await objects[client].recallMessage(topic, recallHandle)).messageId,
  receive: async ({ client, seconds }) => (await objects[client].receive(16, seconds * 1_000)).map(describe),
  commit: ({ ref }) => objects[ref].commit(),
  rollback: ({ ref }) => objects[ref].rollback(),
  ack: ({ client, ref }) => objects[client].ack(objects[ref]),
  hide: ({ client, ref, seconds }) => objects[client].changeInvisibleDuration(objects[ref], seconds * 1_000),
  answer: ({ ref, verdict }) => objects[ref](verdict),
  close: ({ client }) => objects[client].shutdown(),
};

createInterface({ input: process.stdin })
  .on("close", () => process.exit())
  .on("line", async (line) => {
    const call = JSON.parse(line);
    try {
      print({ id: call.id, result: await operations[call.op](call) });
    } catch (error) {
      print({ id: call.id, error: causesOf(error) });
    }
  });
