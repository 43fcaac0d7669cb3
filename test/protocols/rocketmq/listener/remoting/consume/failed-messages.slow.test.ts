import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { AccessRule } from "../../../../../../src/base/access/access.ts";
import { MIB } from "../../../../../../src/base/limits.ts";
import { text } from "../../../../../../src/client/index.ts";
import { RequestCode, ResponseCode } from "../../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { pullLimits } from "../../../../../../src/protocols/rocketmq/listener/remoting/consume/pull-limits.ts";
import { until } from "../../../../../support/until.ts";
import type { RemotingClient } from "../../../support/remoting-client.ts";
import type { RawMessage } from "../../../support/remoting-frames.ts";
import { pullFrom, sendBack, subscribe } from "../../../support/remoting-pulls.ts";
import { startRocketmqCluster } from "../../../support/rocketmq-cluster.ts";

const { SUCCESS, NO_PERMISSION, PULL_NOT_FOUND } = ResponseCode;

let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
before(async () => {
  mq = await startRocketmqCluster({ settings: { "auth.mode": "optional" } });
});
after(() => mq[Symbol.asyncDispose]());

const advance = (ms: number) => mq.cluster.clock.advance(ms);
const hasTopic = async (name: string) => (await mq.quire.topics()).some((topic) => topic.name === name);
const retriesOf = (client: RemotingClient, group: string, offset = 0) =>
  pullFrom(client, `%RETRY%${group}`, offset, { group, filter: null });

/** Returns a member of a new group, and the message that it has pulled from a new topic of the same name. */
async function failing(group: string, { client = mq.remoting(), body = "order" } = {}) {
  const topic = mq.quire.topic(group.replace("%", "."), { serializer: text });
  await topic.create({ partitions: 2 });
  await topic.send(body, { partition: 1, key: "key", headers: { "rocketmq-tag": "Paid", RETRY_TOPIC: "forged" } });
  assert.equal((await subscribe(client, group, { topic: group, subString: "Paid" })).code, SUCCESS);
  const [message] = (await pullFrom(client, group, 0, { group, fields: { queueId: 1 } })).messages;
  return { client, topic, message: message as RawMessage };
}

async function lettersIn(name: string) {
  const letters = [];
  for await (const { headers } of mq.quire.topic(name, { serializer: text }).read({ from: "earliest", to: "latest" })) {
    const own = headers.filter(({ key }) => key.startsWith("quire-dead-letter-"));
    letters.push(Object.fromEntries(own.map(({ key, value }) => [key.slice(18), String(value)])));
  }
  return letters;
}

/** A rule is written as `read topic orders` or `deny read topic orders`. */
async function userWith(user: string, ...lines: string[]) {
  const { security } = mq.quire;
  const allow = (...given: string[]) =>
    security.changeRules({
      add: given.map((line) => {
        const [operation, resource, name] = line.replace("deny ", "").split(" ");
        return { principal: `user:${user}`, deny: line.startsWith("deny "), operation, resource, name } as AccessRule;
      }),
    });
  await security.createUser(user);
  await allow(...lines);
  const key = await security.createToken({ user, accessKey: true });
  await advance(500);
  return { client: mq.remoting(1, { key }), allow };
}

test("a failed message returns after 10 and 30 s with its id, and then becomes a dead letter", async () => {
  const group = "shop%Billing";
  const { client, message } = await failing(group);
  const id = message.properties["UNIQ_KEY"];
  let last = message;
  for (const [offset, delayMs] of [10_000, 30_000].entries()) {
    for (const _ of ["first", "repeated"])
      assert.equal((await sendBack(client, group, last, { maxReconsumeTimes: 2 })).code, SUCCESS);
    await advance(delayMs - 4_000);
    assert.equal((await retriesOf(client, group, offset)).code, PULL_NOT_FOUND);
    await advance(6_000);
    const { messages } = await retriesOf(client, group, offset);
    last = messages[0] as RawMessage;
    assert.deepEqual([messages.length, last.reconsumeTimes, String(last.body)], [1, offset + 1, "order"]);
    assert.deepEqual(last.properties, {
      ...message.properties,
      RETRY_TOPIC: group,
      ORIGIN_MESSAGE_ID: id,
      DELAY: String(3 + offset),
    });
  }
  assert.equal((await sendBack(client, group, last, { maxReconsumeTimes: 2 })).code, SUCCESS);
  assert.deepEqual(await lettersIn("shop.DLQ.Billing"), [
    {
      topic: "shop.Billing",
      partition: "1",
      offset: "0",
      "timestamp-ms": String(message.storeMs),
      group: "shop.Billing",
      attempts: "3",
      error: "the consumer has given up after attempt 3",
      reason: "failed",
    },
  ]);
  const [letter] = (await pullFrom(client, `%DLQ%${group}`, 0, { group: "Operators" })).messages;
  assert.deepEqual([letter?.properties["UNIQ_KEY"], letter?.reconsumeTimes, String(letter?.body)], [id, 3, "order"]);
});

test("a consumer can choose the level, or reject the message, which may have the largest size of its topic", async () => {
  const { client, message } = await failing("Levels", { body: "x".repeat(MIB - 120) });
  for (const delayLevel of [1, -1]) assert.equal((await sendBack(client, "Levels", message, { delayLevel })).code, 0);
  await advance(3_000);
  assert.equal((await retriesOf(client, "Levels")).messages[0]?.body.length, MIB - 120);
  assert.equal((await lettersIn("DLQ.Levels"))[0]?.["reason"], "rejected");
});

test("another message at the same position is never copied", async () => {
  const { client, topic, message } = await failing("Exact");
  const refused = async (more = {}) => (await sendBack(client, "Exact", message, { delayLevel: -1, ...more })).code;
  for (const more of [{ offset: message.position + 1n }, { offset: 0 }, { offset: -1 }, { originMsgId: "other" }])
    assert.notEqual(await refused(more), SUCCESS);
  await topic.delete();
  await topic.create({ partitions: 2 });
  await mq.remoting().send("Exact", "another", { queueId: 1, properties: { UNIQ_KEY: "another" } });
  assert.notEqual(await refused(), SUCCESS);
  assert.equal(await hasTopic("DLQ.Exact"), false);
});

test("the Go client gets no answer after a failure, because it would take it for a success", async () => {
  const { client, message } = await failing("Go", { client: mq.remoting(1, { language: "GO" }) });
  const codes: number[] = [];
  for (const group of ["Unknown", "Go"])
    sendBack(client, group, message).then(
      ({ code }) => codes.push(code),
      () => {},
    );
  await advance(5_000);
  assert.deepEqual(codes, [SUCCESS]);
});

test("the Go client gets an answer for a message that is gone for good, because it would return it for ever", async () => {
  const { client, topic, message } = await failing("Gone", { client: mq.remoting(1, { language: "GO" }) });
  const changes = [
    () => topic.trim(1, 1),
    () => topic.delete(),
    () => topic.create({ partitions: 2 }),
    () => mq.remoting().send("Gone", "another", { queueId: 1 }),
  ];
  for (const change of changes) {
    await change();
    await advance(1_000);
    let remark = "no answer";
    sendBack(client, "Gone", message).then(
      (answer) => (remark = answer.remark),
      () => {},
    );
    await advance(2_000);
    assert.match(remark, /no longer has the message/);
  }
});

test("a retry names its topic as the client does", async () => {
  const client = mq.remoting();
  const names = { "a|b": "a_7Cb", "orders.created": "orders.created", "shop%paid": "shop.paid" };
  await subscribe(client, "Names");
  for (const [given, name] of Object.entries(names)) {
    await mq.quire.topic(name).create({ partitions: 1 });
    await client.send(given, "x");
    await sendBack(client, "Names", (await pullFrom(client, given, 0)).messages[0], { delayLevel: 1 });
  }
  await advance(3_000);
  const { messages } = await retriesOf(client, "Names");
  assert.deepEqual(
    messages.map(({ properties }) => properties["RETRY_TOPIC"]),
    Object.keys(names),
  );
});

test("a message that a client sends to its retry topic waits, or is dead beyond the limit or if it is orderly", async () => {
  const { client } = await failing("Sent");
  const send = async (reconsumeTimes: number, level = 3) => {
    const properties = { UNIQ_KEY: "id", RETRY_TOPIC: "Sent", DELAY: String(level) };
    assert.equal(
      (await client.send("%RETRY%Sent", "again", { properties, fields: { j: reconsumeTimes, l: 2 } })).code,
      0,
    );
  };
  await send(2);
  await send(3);
  assert.equal((await retriesOf(client, "Sent")).code, PULL_NOT_FOUND);
  const mqSet = [{ topic: "Sent", brokerName: "quire", queueId: 0 }];
  await client.request(RequestCode.LOCK_BATCH_MQ, {}, { consumerGroup: "Sent", clientId: "consumer", mqSet });
  // Clients 5 and 4 after their second attempt.
  await send(2, 4);
  await send(1, 4);
  await advance(12_000);
  const { messages } = await retriesOf(client, "Sent");
  assert.deepEqual(
    messages.map(({ reconsumeTimes, properties }) => [
      reconsumeTimes,
      properties["UNIQ_KEY"],
      properties["RETRY_TOPIC"],
    ]),
    [[2, "id", "Sent"]],
  );
  const letters = await lettersIn("DLQ.Sent");
  assert.deepEqual(
    letters.map(({ topic, attempts }) => `${topic} ${attempts}`),
    ["Sent 3", "Sent 2", "Sent 2"],
  );
});

test("a retry topic has a route and is empty before it exists, and only a known group creates it", async () => {
  const client = mq.remoting();
  assert.equal(JSON.parse(String((await client.route("%RETRY%Early")).body)).queueDatas[0].readQueueNums, 1);
  assert.equal((await client.request(30, { topic: "%RETRY%Early", queueId: 0 })).fields["offset"], "0");
  assert.equal((await retriesOf(client, "Early")).code, PULL_NOT_FOUND);
  assert.equal((await client.send("%RETRY%Early", "x")).code, ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST);
  assert.equal(await hasTopic("RETRY.Early"), false);
  const waiting = pullFrom(client, "%RETRY%Early", 0, { group: "Early", filter: "Other", waitMs: 20_000 });
  await subscribe(client, "Early");
  await client.send("%RETRY%Early", "first");
  assert.deepEqual((await waiting).bodies, ["first"]);
});

test("a reader of a group needs no rule for its retries, and reaches no other topic or group through them", async () => {
  const owner = await userWith("owner", "read group Rules", "read topic Rules");
  const { client, message } = await failing("Rules", { client: owner.client });
  assert.equal((await client.route("%RETRY%Rules")).code, SUCCESS);
  for (const delayLevel of [1, -1]) assert.equal((await sendBack(client, "Rules", message, { delayLevel })).code, 0);
  await advance(3_000);
  const [retry] = (await retriesOf(client, "Rules")).messages;
  assert.equal(String(retry?.body), "order");
  assert.equal((await client.send("%RETRY%Rules", "x", { properties: { RETRY_TOPIC: "Rules" } })).code, SUCCESS);

  const member = (await userWith("member", "read group Rules", "read group Own")).client;
  const wide = (await userWith("wide", "read group *", "read topic *", "deny read topic Rules")).client;
  const outsider = (await userWith("outsider", "read group Own", "read topic Rules")).client;
  const refused = {
    "its dead letters": pullFrom(client, "%DLQ%Rules", 0, { group: "Rules" }),
    "a pull": pullFrom(member, "Rules", 0, { group: "Rules" }),
    "an original": sendBack(member, "Own", message),
    "a retry of a topic without a rule": retriesOf(member, "Rules"),
    "a retry of a denied topic": retriesOf(wide, "Rules"),
    "a retry as a dead letter": sendBack(wide, "Rules", retry, { delayLevel: -1 }),
    "a retry that would hold up others": client.send("%RETRY%Rules", "x", { properties: { RETRY_TOPIC: "secret" } }),
    "the retries of another group": pullFrom(outsider, "%RETRY%Rules", 0, { group: "Own" }),
    "a return to another group": sendBack(outsider, "Rules", message),
    "a send to another group": outsider.send("%RETRY%Rules", "x"),
    "the route of another group": outsider.route("%RETRY%Rules"),
    "a lookup": member.request(RequestCode.GET_MAX_OFFSET, { topic: "Rules", queueId: 0 }),
  };
  for (const [what, answer] of Object.entries(refused)) assert.equal((await answer).code, NO_PERMISSION, what);

  const waiting = pullFrom(client, "%RETRY%Rules", 2, { group: "Rules", waitMs: 20_000 });
  await owner.allow("deny all topic RETRY.*", "deny write topic DLQ.*");
  assert.equal((await waiting).code, NO_PERMISSION);
  for (const delayLevel of [0, -1])
    assert.equal((await sendBack(client, "Rules", message, { delayLevel })).code, NO_PERMISSION);
});

test("a topic that only has the name of a group's topic needs rules, until an operator marks it", async () => {
  const { client, allow } = await userWith("named", "read group *", "read topic payments");
  for (const name of ["orders.RETRY.5m", "DLQ.payments"]) await mq.quire.topic(name).create({ partitions: 1 });
  const { message } = await failing("payments", { client });
  const [group, topic] = ["orders%5m", "%RETRY%orders%5m"];
  const bury = () => sendBack(client, "payments", message, { delayLevel: -1 });
  const refused = {
    "a heartbeat": subscribe(client, group),
    "a pull": retriesOf(client, group),
    "a send": client.send(topic, "x"),
    "a route": client.route(topic),
    "a lookup": client.request(RequestCode.GET_MAX_OFFSET, { topic, queueId: 0 }),
    "a retry": sendBack(client, group, message),
    "a dead letter": bury(),
  };
  for (const [what, answer] of Object.entries(refused)) {
    const { code, remark } = await answer;
    assert.deepEqual([code, /no broker has created it/.test(remark)], [NO_PERMISSION, true], what);
  }
  await allow("write topic DLQ.payments");
  await (await mq.quire.backupCalls()).setKafkaConfigs("orders.RETRY.5m", { "rocketmq.group": "orders.5m" });
  await advance(500);
  assert.deepEqual([(await bury()).code, (await retriesOf(client, group)).code], [SUCCESS, PULL_NOT_FOUND]);
});

test("beyond the limit, a retry topic needs a rule", async (t) => {
  const usual = { ...pullLimits };
  t.after(() => Object.assign(pullLimits, usual));
  Object.assign(pullLimits, { impliedRetryTopics: 1 });
  await subscribe(mq.remoting(), "First");
  const { client, allow } = await userWith("many", "read group *");
  assert.deepEqual([(await subscribe(client, "Many")).code, await hasTopic("RETRY.Many")], [NO_PERMISSION, false]);
  await allow("create topic RETRY.Many");
  await advance(500);
  assert.deepEqual([(await subscribe(client, "Many")).code, await hasTopic("RETRY.Many")], [SUCCESS, true]);
});

test("an acknowledged return outlasts the death of each broker", async () => {
  const { message } = await failing("Deaths");
  for (const broker of [1, 2, 3]) {
    const [survivor, other] = [mq.remoting((broker % 3) + 1), mq.remoting(broker)];
    assert.equal((await sendBack(other, "Deaths", message)).code, SUCCESS);
    mq.cluster.kill(broker);
    await until(async () => (await sendBack(survivor, "Deaths", message, { delayLevel: -1 })).code === SUCCESS);
    await advance(20_000);
    assert.deepEqual((await retriesOf(survivor, "Deaths", broker - 1)).bodies, ["order"]);
    mq.cluster.restart(broker);
    await advance(10_000);
  }
  assert.equal((await lettersIn("DLQ.Deaths")).length, 3);
});
