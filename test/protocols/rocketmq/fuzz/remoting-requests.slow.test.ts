/** Changes valid Remoting requests of every code, in their fields or in their bodies, and sends them to a broker. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import { RequestCode, ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { handlers } from "../../../../src/protocols/rocketmq/listener/remoting/handlers.ts";
import { drawFrom, mutate } from "../../../fuzz/mutator.ts";
import { seeds } from "../../../fuzz/seeds.ts";
import { ConnectionClosed, type RawFields, type RemotingClient, sendFields } from "../support/remoting-client.ts";
import { batchBody, propertiesText, type Texts } from "../support/remoting-frames.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";
import { changed } from "./changed.ts";

const CASES_PER_EXAMPLE = 8;
const [topic, consumerGroup, clientID] = ["fuzzed", "group", "client"];
const queue = { topic, queueId: 0 };
const text = Buffer.from("text");

interface Example {
  readonly fields?: RawFields;
  /** They become the field `i`. */
  readonly properties?: Texts;
  readonly body?: Buffer | object;
}

const send = (properties: Texts, fields: RawFields = {}, body: Buffer = text): Example => ({
  fields: sendFields(topic, { fields }),
  properties: { UNIQ_KEY: "id", ...properties },
  body,
});
const subscription = { topic, subString: "a || b", expressionType: "TAG", subVersion: 1 };
const consumer = { groupName: consumerGroup, consumeType: "CONSUME_PASSIVELY", messageModel: "CLUSTERING" };
const locks = { body: { consumerGroup, clientId: clientID, mqSet: [{ ...queue, brokerName: "quire" }] } };
const pull = {
  fields: {
    ...{ ...queue, consumerGroup, queueOffset: 0, maxMsgNums: 32, sysFlag: 7, commitOffset: 1, subVersion: 1 },
    ...{ suspendTimeoutMillis: 1, subscription: "n > 1", expressionType: "SQL92", maxMsgBytes: 1_000 },
  },
};

/** In an order in which each finds what it needs. */
const EXAMPLES: readonly (readonly [keyof typeof RequestCode, Example])[] = [
  ["GET_ROUTEINFO_BY_TOPIC", { fields: { topic } }],
  ["SEND_MESSAGE", { fields: { ...queue, bornTimestamp: 1, flag: 0, batch: false }, body: text }],
  ["SEND_MESSAGE_V2", send({ TAGS: "a", KEYS: "k", n: "2" }, { f: 1, j: 0 }, deflateSync(text))],
  ["SEND_MESSAGE_V2", send({ DELAY: "18" })],
  ["SEND_MESSAGE_V2", send({ TIMER_DELAY_SEC: "3600" })],
  ["SEND_MESSAGE_V2", send({ TRAN_MSG: "true", PGROUP: "producers", CHECK_IMMUNITY_TIME_IN_SECONDS: "60" }, { f: 4 })],
  ["SEND_BATCH_MESSAGE", send({}, { m: true }, batchBody([{ body: "1", properties: { TAGS: "a" } }, { body: "2" }]))],
  ["SEND_MESSAGE_V2", send({ CORRELATION_ID: "1", REPLY_TO_CLIENT: clientID, TTL: "60000" })],
  [
    "SEND_REPLY_MESSAGE",
    { fields: { topic, bornTimestamp: 1, properties: "CORRELATION_ID\x012\x02REPLY_TO_CLIENT\x01a\x02" } },
  ],
  ["SEND_REPLY_MESSAGE_V2", send({ CORRELATION_ID: "1", REPLY_TO_CLIENT: clientID })],
  ["RECALL_MESSAGE", { fields: { topic, recallHandle: btoa(`v1 ${topic} quire 1 id ${"x".repeat(27)}`) } }],
  [
    "END_TRANSACTION",
    {
      fields: {
        ...{ topic, producerGroup: "producers", tranStateTableOffset: 0, commitLogOffset: 0, commitOrRollback: 8 },
        ...{ msgId: "id", transactionId: `${"0".repeat(32)}@${topic}` },
      },
    },
  ],
  [
    "HEART_BEAT",
    {
      body: {
        clientID,
        producerDataSet: [{ groupName: "producers" }],
        consumerDataSet: [{ ...consumer, subscriptionDataSet: [subscription] }],
      },
    },
  ],
  ["CHECK_CLIENT_CONFIG", { body: { clientId: clientID, group: consumerGroup, subscriptionData: subscription } }],
  ["GET_CONSUMER_LIST_BY_GROUP", { fields: { consumerGroup } }],
  ["LOCK_BATCH_MQ", locks],
  ["UPDATE_CONSUMER_OFFSET", { fields: { ...queue, consumerGroup, commitOffset: 1 } }],
  ["QUERY_CONSUMER_OFFSET", { fields: { ...queue, consumerGroup } }],
  ["SEARCH_OFFSET_BY_TIMESTAMP", { fields: { ...queue, timestamp: 1, boundaryType: "LOWER" } }],
  ["GET_MAX_OFFSET", { fields: queue }],
  ["GET_MIN_OFFSET", { fields: queue }],
  ["GET_EARLIEST_MSG_STORETIME", { fields: queue }],
  ["PULL_MESSAGE", pull],
  ["LITE_PULL_MESSAGE", pull],
  [
    "CONSUMER_SEND_MSG_BACK",
    { fields: { group: consumerGroup, originTopic: topic, offset: 0, delayLevel: 0, maxReconsumeTimes: 16 } },
  ],
  ["SEND_MESSAGE_V2", send({ RETRY_TOPIC: topic, DELAY: "3" }, { b: `%RETRY%${consumerGroup}`, j: 1, l: 16 })],
  ["UNLOCK_BATCH_MQ", locks],
  ["UNREGISTER_CLIENT", { fields: { clientID, consumerGroup, producerGroup: "producers" } }],
];

const fitsBinary = (fields: RawFields): boolean => Object.keys(fields).every((name) => name.length < 1_000);

test("each request that is served has an example", () => {
  const codes = new Set<number>(EXAMPLES.map(([name]) => RequestCode[name]));
  assert.deepEqual(
    Object.keys(handlers).filter((code) => !codes.has(Number(code))),
    [],
  );
});

for (const seed of seeds) {
  test(`seed ${seed}: a bad Remoting request gets a short remark or none, and never causes an internal error`, async () => {
    await using mq = await startRocketmqCluster({ seed, brokers: 1 });
    await mq.quire.topic(topic).create({ partitions: 2 });
    const draw = drawFrom(seed);
    const faults: string[] = [];
    const member = mq.remoting();
    const attempt = async (client: RemotingClient, code: number, example: Example): Promise<void> => {
      const { fields, properties, body } = example;
      const answer = await client
        .request(code, { ...fields, ...(properties && { i: propertiesText(properties) }) }, body)
        .catch((thrown: unknown) => void assert.ok(thrown instanceof ConnectionClosed));
      if (answer !== undefined && (answer.remark.startsWith("unexpected failure") || answer.remark.length > 2_000))
        faults.push(`${code} ${JSON.stringify(example).slice(0, 600)}: ${answer.remark}`);
    };
    for (const [name, example] of EXAMPLES) {
      const { body } = example;
      const cases = Array.from(
        { length: CASES_PER_EXAMPLE },
        (): Example =>
          body !== undefined && !Buffer.isBuffer(body) && draw(5) === 0
            ? { body: mutate([Buffer.from(JSON.stringify(body))], draw) }
            : (changed(example, draw) as Example),
      );
      const clients = cases.map(({ fields = {} }) => mq.remoting(1, { isBinary: draw(2) === 0 && fitsBinary(fields) }));
      const attempts = cases.map((each, at) => attempt(clients[at] as RemotingClient, RequestCode[name], each));
      await mq.cluster.clock.advance(100);
      // This ends the long polls, and the waits for requests that get no answer.
      for (const client of clients) client.end();
      await Promise.all(attempts);
      await attempt(member, RequestCode[name], example);
    }
    assert.deepEqual(faults, []);
    assert.equal((await mq.remoting().send(topic, "1")).code, ResponseCode.SUCCESS);
  });
}
