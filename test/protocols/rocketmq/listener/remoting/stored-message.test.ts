import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../../../src/base/limits.ts";
import { RocketmqHeader } from "../../../../../src/protocols/rocketmq/listener/headers.ts";
import { messageOf } from "../../../../../src/protocols/rocketmq/listener/message-record.ts";
import { deadLetterTopicOf as grpcDeadLetterTopicOf } from "../../../../../src/protocols/rocketmq/listener/names.ts";
import type { ReadRecord } from "../../../../../src/protocols/rocketmq/listener/record-headers.ts";
import { groupOfRetryTopic, topicOf } from "../../../../../src/protocols/rocketmq/listener/remoting/names.ts";
import { placeOf, positionOf } from "../../../../../src/protocols/rocketmq/listener/remoting/position.ts";
import { recordOf } from "../../../../../src/protocols/rocketmq/listener/remoting/sent-message.ts";
import {
  type StoredAt,
  storedMessage,
} from "../../../../../src/protocols/rocketmq/listener/remoting/stored-message.ts";
import * as fc from "../../../../support/fast-check.ts";
import { parseMessages } from "../../support/remoting-frames.ts";

const AT = {
  topic: "t",
  clientTopic: "t",
  partition: 3,
  offset: 2 ** 40,
  storeHost: Buffer.from("0a00000100002694", "hex"),
};

const recordWith = (headers: Record<string, string | Buffer>, value = Buffer.from("v")): ReadRecord => ({
  value,
  timestampMs: 9,
  headers: Object.entries(headers).map(([key, text]) => ({ key, value: Buffer.from(text) })),
});
const read = (record: ReadRecord, at: Partial<StoredAt> = {}) =>
  parseMessages(storedMessage(record, { ...AT, ...at }))[0] ?? assert.fail();

const OF_BROKER = { CLUSTER: "quire", MSG_REGION: "DefaultRegion", TRACE_ON: "true" };

test("a consumer gets what its producer has sent", () => {
  const many = Object.fromEntries(Array.from({ length: 150 }, (_, at) => [`p${at}`, `é${at}`]));
  const properties = { UNIQ_KEY: "id", TAGS: "t", KEYS: "[a b", __SHARDINGKEY: "k", "rocketmq-tag": "x", ...many };
  const sent = { body: Buffer.from("body"), flag: -7, reconsumeTimes: 2, bornMs: 5, bornHost: "10.1.2.3:4567" };
  const record = recordOf({ ...sent, properties: new Map(Object.entries({ ...properties, WAIT: "true" })) });
  assert.deepEqual(read({ ...record, timestampMs: 9 }), {
    ...{ ...sent, topic: "t", queueId: 3, queueOffset: 2 ** 40, position: positionOf(AT) },
    properties: { ...properties, ...OF_BROKER },
    ...{ sysFlag: 0, storeMs: 9, storeHost: "10.0.0.1:9876", preparedPosition: 0n },
  });
});

test("a born host that is no IPv4 address becomes a property, and a record has one id in both protocols", () => {
  for (const host of ["laptop", "[::1]:5", "1.2.3.4:99999", "1.2.3.999"]) {
    const { bornHost, properties } = read(recordWith({ [RocketmqHeader.bornHost]: host }));
    assert.deepEqual([bornHost, properties["__BORNHOST"]], ["0.0.0.0:0", host]);
  }
  const { systemProperties } = messageOf(recordWith({}), { ...AT, topic: { name: "t" } as never });
  assert.equal(read(recordWith({})).properties["UNIQ_KEY"], systemProperties.messageId);
});

test("the headers of another protocol cannot pose as properties, or displace the id and the tag", () => {
  const { properties } = read(
    recordWith({
      huge: "x".repeat(40_000),
      a: "b\u0002TAGS\u0001forged",
      TAGS: "other",
      bytes: Buffer.from([0xff]),
      [RocketmqHeader.tag]: "tag",
      [RocketmqHeader.id]: "id",
    }),
  );
  assert.deepEqual(properties, {
    ...OF_BROKER,
    UNIQ_KEY: "id",
    TAGS: "tag",
    a: "base64:YgJUQUdTAWZvcmdlZA==",
    bytes: "base64:/w==",
  });
});

test("any record becomes a message that clients can decode", async () => {
  const text = fc.oneof(fc.string(), fc.constantFrom("\u0001", "\u0002", "\ud800", "-1", "1e99", "[1]", "{}"));
  const key = fc.oneof(text, fc.constantFrom(...Object.values(RocketmqHeader)));
  const value = fc
    .oneof(
      text,
      fc.nat(20_000).map((length) => "é".repeat(length)),
    )
    .map((each) => Buffer.from(each));
  const record = fc.record({
    key: fc.option(value, { nil: undefined }),
    value: fc.option(value, { nil: undefined }),
    headers: fc.array(fc.record({ key, value, isNull: fc.boolean() })),
    timestampMs: fc.maxSafeInteger(),
  });
  await fc.assert(
    fc.property(record, (each) => read(each).body.equals(each.value ?? Buffer.alloc(0))),
    { seed: 1, numRuns: 100 },
  );
});

test("neither a body above the frames of clients nor a long retry topic stops a queue", () => {
  const { body, properties } = read(recordWith({}, Buffer.alloc(16 * MIB)));
  assert.deepEqual([body.length, properties["QUIRE_OMITTED_BODY_BYTES"]], [0, String(16 * MIB)]);
  const clientTopic = `%RETRY%${"g".repeat(200)}`;
  assert.equal(read(recordWith({ RETRY_TOPIC: "orders" }), { clientTopic, isRetry: true }).topic, "orders");
  assert.equal(read(recordWith({}), { clientTopic }).topic, clientTopic);
  const forGo = storedMessage(recordWith({}), { ...AT, clientTopic, language: "GO" });
  assert.equal(forGo[forGo.indexOf(clientTopic) - 1], clientTopic.length);
  assert.equal(forGo.toString("hex", 4, 8), "daa320a7");
});

test("a position has the largest place, and is never negative", () => {
  const place = { partition: 9_999, offset: 2 ** 48 - 1, isRetry: true };
  assert.deepEqual(placeOf(String(positionOf(place))), place);
  for (const text of ["-1", "", String(2n ** 63n)]) assert.throws(() => placeOf(text), { code: 29 });
});

test("the namespace comes first in the topics of a group, as for gRPC clients", () => {
  const given = ["a%b", "%RETRY%G", "%RETRY%ns%G", "%DLQ%ns%G%x"];
  const names = given.map(topicOf);
  assert.deepEqual(names, ["a.b", "RETRY.G", "ns.RETRY.G", "ns.DLQ.G.x"]);
  assert.deepEqual(names.map(groupOfRetryTopic), [undefined, "G", "ns.G", undefined]);
  assert.equal(topicOf("%DLQ%ns%G"), grpcDeadLetterTopicOf({ name: "G", resourceNamespace: "ns" } as never));
});
