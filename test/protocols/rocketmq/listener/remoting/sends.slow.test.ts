import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { deflateSync } from "node:zlib";
import { MIB } from "../../../../../src/base/limits.ts";
import { protoTimeOf } from "../../../../../src/protocols/rocketmq/listener/messages.ts";
import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { placeOf } from "../../../../../src/protocols/rocketmq/listener/remoting/position.ts";
import { loadCodec } from "../../../../../src/wire/compression/codecs.ts";
import { sendFields } from "../../support/remoting-client.ts";
import { batchBody, type RawFrame } from "../../support/remoting-frames.ts";
import { startRocketmqCluster } from "../../support/rocketmq-cluster.ts";

let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
before(async () => {
  mq = await startRocketmqCluster();
});
after(() => mq[Symbol.asyncDispose]());

const json = (value: unknown): string => JSON.stringify(value);
const create = (name: string, partitions = 1) => mq.quire.topic(name).create({ partitions });
const codesOf = async (answers: Promise<RawFrame>[]) => (await Promise.all(answers)).map(({ code }) => code);

async function stored(name: string) {
  const records = [];
  for await (const record of mq.quire.topic(name).read({ from: "earliest", to: "latest" })) records.push(record);
  return records;
}
const valuesIn = async (name: string) => (await stored(name)).map(({ value }) => value);

test("a route names the answering broker and a queue for each partition, in the JSON that its client knows", async () => {
  await create("shop.Orders", 3);
  await create("TBW102");
  const route = await mq.remoting(2).route("shop%Orders");
  const { brokerDatas, queueDatas } = JSON.parse(String(route.body));
  assert.deepEqual(brokerDatas, [
    { brokerAddrs: { 0: "broker-2.invalid:9876" }, brokerName: "quire", cluster: "quire", enableActingMaster: false },
  ]);
  assert.deepEqual(queueDatas, [
    { brokerName: "quire", perm: 6, readQueueNums: 3, topicSysFlag: 0, writeQueueNums: 3 },
  ]);
  const old = await mq.remoting(1, { version: 317, isBinary: true }).route("shop%Orders");
  assert.ok(old.isBinary && String(old.body).includes('"brokerAddrs":{0:"broker-1.invalid:9876"}'));
  const client = mq.remoting();
  assert.deepEqual(
    await codesOf(["missing", "TBW102", "a b", ""].map((topic) => client.route(topic))),
    [17, 17, 29, 29],
  );
});

test("with autoCreateTopics, a route or a send creates its topic, and the sends behind it keep their order", async () => {
  await using own = await startRocketmqCluster({ brokers: 1, settings: { "rocketmq.autoCreateTopics": true } });
  const client = own.remoting();
  assert.deepEqual(await codesOf([client.route("routed"), client.route("TBW102")]), [0, 17]);
  const answers = await Promise.all(["1", "2", "3"].map((body) => client.send("sent", body)));
  assert.deepEqual(
    answers.map(({ fields }) => fields["queueOffset"]),
    ["0", "1", "2"],
  );
  await assert.rejects(own.quire.topic("TBW102").describe(), { reason: "TOPIC_NOT_FOUND" });
});

test("a send reaches its chosen queue in both forms of the request, and its id has its place", async () => {
  await create("chosen", 3);
  const client = mq.remoting(2);
  await client.send("chosen", "1", { queueId: 2 });
  const long = { producerGroup: "p", topic: "chosen", queueId: 2, bornTimestamp: 1 };
  const { fields } = await client.request(RequestCode.SEND_MESSAGE, long, "2");
  assert.deepEqual([fields["queueId"], fields["queueOffset"]], ["2", "1"]);
  assert.deepEqual(placeOf(BigInt(`0x${fields["msgId"]?.slice(16)}`)), { partition: 2, offset: 1, isRetry: false });
  assert.deepEqual(await codesOf([-1, 3].map((queueId) => client.send("chosen", "3", { queueId }))), [0, 29]);
  assert.deepEqual((await valuesIn("chosen")).sort(), [1, 2, 3]);
});

test("both protocols write the same record, and a gRPC consumer reads what Remoting has sent", async () => {
  await create("same");
  const client = mq.remoting();
  const properties = { UNIQ_KEY: "id", TAGS: "paid", KEYS: "a b", __SHARDINGKEY: "k", WAIT: "true", n: "1" };
  await client.send("same", "1", { properties: { ...properties, "quire-x": "y", __BORNHOST: "h" }, fields: { g: 5 } });
  const system = { messageId: "id", tag: "paid", keys: ["a", "b"], messageGroup: "k", bornHost: "h" };
  const message = {
    topic: { name: "same" },
    body: Buffer.from("1"),
    userProperties: { n: "1", "quire-x": "y" },
    systemProperties: { ...system, bornTimestamp: protoTimeOf(5) },
  };
  await mq.raw().ok("SendMessage", { messages: [message] });
  const [first, second] = (await stored("same")).map(({ key, value, headers }) => ({ key, value, headers }));
  assert.deepEqual(first, second ?? assert.fail());
  assert.equal(first?.headers.length, 7);
});

test("a batch is written as a whole or not at all, and its answer has an id for each message", async () => {
  await create("batches", 2);
  const client = mq.remoting();
  const send = (body: Buffer) =>
    client.request(RequestCode.SEND_BATCH_MESSAGE, sendFields("batches", { queueId: 1 }), body);
  const good = batchBody([{ body: "1", properties: { TAGS: "a" }, flag: 7 }, { body: "2" }]);
  const refused = [
    Buffer.alloc(0),
    good.subarray(0, -1),
    Buffer.concat([good, batchBody([{ body: "3", properties: { DELAY: "1" } }])]),
    Buffer.concat([good, batchBody([{ body: Buffer.alloc(MIB + 1) }])]),
  ];
  assert.deepEqual(await codesOf(refused.map(send)), [13, 13, 13, 13]);
  const { fields } = await send(good);
  assert.deepEqual(
    fields["msgId"]?.split(",").map((id) => id.slice(16)),
    ["0001000000000000", "0001000000000001"],
  );
  assert.deepEqual(
    (await stored("batches")).map(({ value, headers }) =>
      [value, ...headers.filter(({ key }) => /tag|flag/.test(key)).map((header) => header.value)].join(),
    ),
    ["1,a,7", "2"],
  );
});

test("compressed bodies are stored plain and in their order, and one that grows beyond the limit is refused", async () => {
  await create("packed");
  const [lz4, zstd] = [await loadCodec("lz4"), await loadCodec("zstd")];
  const formsOf = async (body: Buffer): Promise<[number, Buffer][]> => [
    [0x101, await lz4.compress(body)],
    [0x001, deflateSync(body)],
    [0x201, await zstd.compress(body)],
    [0x301, deflateSync(body)],
    [0, body],
  ];
  const client = mq.remoting();
  const send = ([f, body]: [number, Buffer]) => client.send("packed", body, { fields: { f } });
  const text = "x".repeat(5_000);
  const answers = await Promise.all((await formsOf(Buffer.from(json(text)))).map(send));
  assert.deepEqual(
    answers.map(({ fields }) => fields["queueOffset"]),
    ["0", "1", "2", "3", "4"],
  );
  const damaged = [0x001, 0x101, 0x201, 0x701].map((f): [number, Buffer] => [f, Buffer.from("not compressed")]);
  const codes = await codesOf([...(await formsOf(Buffer.alloc(MIB + 1))), ...damaged].map(send));
  assert.deepEqual(codes, Array(9).fill(ResponseCode.MESSAGE_ILLEGAL));
  assert.deepEqual(await valuesIn("packed"), Array(5).fill(text));
});

test("one-way sends are written in their order, although their client closes at once", async () => {
  await create("oneway");
  const client = mq.remoting(3);
  const values = Array.from({ length: 1_500 }, (_, at) => at);
  for (const value of values) client.oneWay(RequestCode.SEND_MESSAGE_V2, sendFields("oneway"), json(value));
  client.end();
  await client.closed;
  assert.deepEqual(await valuesIn("oneway"), values);
});

test("a send without a quorum gets a code after which producers try again, and never one that passes for a success", async () => {
  await using own = await startRocketmqCluster();
  await own.quire.topic("stuck").create({ partitions: 1 });
  const client = own.remoting(1);
  await client.send("stuck", "1");
  for (const nodeId of [2, 3]) own.cluster.kill(nodeId);
  let code: number | undefined;
  void client.send("stuck", "2").then((answer) => {
    code = answer.code;
  });
  await own.until("the send has an answer", () => code !== undefined);
  assert.equal(code, ResponseCode.SERVICE_NOT_AVAILABLE);
});

test("a batch with too many bytes or properties is refused before it is converted, also if it is compressed", async () => {
  await create("crowded");
  const client = mq.remoting();
  const send = async (body: Buffer, f = 0) =>
    (await client.request(RequestCode.SEND_BATCH_MESSAGE, sendFields("crowded", { fields: { f } }), body)).remark;
  assert.match(await send(Buffer.alloc(3 * MIB, 0xff)), /^the batch has 3145728 bytes/);
  const crowded = batchBody(Array(20).fill({ body: "1", properties: { a: `b${"\u0002a\u0001b".repeat(6_000)}` } }));
  for (const remark of [await send(crowded), await send(deflateSync(crowded), 1)])
    assert.match(remark, /more than 100000 properties/);
});

test("decompressed bodies that wait, here for the topic of their delays, stop their connection at 8 MiB", async () => {
  await create("inflating");
  const client = mq.remoting();
  const body = deflateSync(Buffer.alloc(MIB - 1_000));
  const send = () => client.send("inflating", body, { properties: { DELAY: "18" }, fields: { f: 1 } });
  const order: string[] = [];
  const answers = [...Array.from({ length: 8 }, send), client.route("inflating"), send(), client.route("inflating")];
  await Promise.all(
    answers.map((answer, at) => answer.then(() => order.push(at === 8 || at === 10 ? "route" : "send"))),
  );
  assert.deepEqual(order.slice(0, 2), ["route", "send"]);
});

test("the retry of a delayed send is stored once, in whichever order it has its properties", async () => {
  await create("retried");
  const client = mq.remoting();
  const first = await client.send("retried", "1", { properties: { UNIQ_KEY: "id", DELAY: "18", a: "b" } });
  const retry = await client.send("retried", "1", { properties: { a: "b", DELAY: "18", UNIQ_KEY: "id" } });
  assert.deepEqual([first.fields["queueOffset"], retry.fields["queueOffset"]], ["0", "0"]);
});
