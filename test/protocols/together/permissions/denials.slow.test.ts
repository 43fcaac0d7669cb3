/** Denials follow the data: to the topics of failed messages, behind AMQP's calls, and across `mqtt.exchange`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ANY_SOURCE, directSourcesOf, sourceMarks } from "../../../../src/base/topics/source-topics.ts";
import { mayMatchPrefix } from "../../../../src/protocols/amqp/service/rights/denied-changes.ts";
import { pullFrom, subscribe } from "../../rocketmq/support/remoting-pulls.ts";
import { expiringTo, SECRET, type Stage, startStage } from "./stage.ts";

const DENIED = { reason: "PERMISSION_DENIED" };
const BROAD = ["all topic *", "all group *", "all vhost *", "all exchange *", "all queue *"];
const CROSSING = { "mqtt.exchange": "amq.topic" };

async function valuesIn({ quire }: Stage["shop"], topic: string): Promise<string> {
  let values = "";
  for await (const { valueBytes } of quire.topic(topic).withoutValues().read({ from: "earliest", to: "latest" }))
    values += valueBytes;
  return values;
}

for (const group of ["mailer", "mail.eu"])
  test(`a denial of a topic holds for the default dead letters of its group ${group}, but not for chosen ones`, async () => {
    await using stage = await startStage([...BROAD, "deny read topic from"]);
    const { admin, shop } = stage;
    await admin.from.queue(group).create();
    await admin.from.queue("shared").create({ deadLetterTopic: "to" });
    await admin.sendExpiring().then(() => stage.settle());
    const dead = shop.quire.topic(`from.${group}.dead`);
    await assert.rejects(valuesIn(shop, dead.name), { message: /failed messages of a topic that a rule denies/ });
    await assert.rejects(dead.update({ settings: { retentionMs: 60_000 } }), DENIED);
    await assert.rejects(
      shop.quire.consume("g", { pattern: "from.*" }, () => {}),
      DENIED,
    );
    await dead.send("its own dead letter");
    assert.ok(await stage.hasRecord("to"));
    await valuesIn(shop, "to");
    await shop.addRules("deny delete topic from");
    await assert.rejects(dead.delete(), DENIED);
  });

test("a retry from a denied topic ends other readers of the retry topic, and the group keeps its earlier retries", async () => {
  await using stage = await startStage([...BROAD, "deny all topic from"]);
  const { admin, shop } = stage;
  const [consumer, user] = [await admin.remoting(), await shop.remoting()];
  await subscribe(consumer, "g", { topic: "from" }, { topic: "to" });
  const fail = (topic: string, body: string) => consumer.send("%RETRY%g", body, { properties: { RETRY_TOPIC: topic } });
  await fail("to", "open");
  const reader = shop.quire.topic("RETRY.g").withoutValues().read({ from: "earliest" })[Symbol.asyncIterator]();
  await reader.next();
  const ended = assert.rejects(reader.next(), DENIED);
  await fail("from", SECRET);
  await ended;
  assert.equal((await pullFrom(user, "%RETRY%g", 0, { group: "other" })).code, 16);
  assert.deepEqual((await pullFrom(user, "%RETRY%g", 0, { group: "g" })).bodies, ["open"]);

  const calls = await admin.quire.backupCalls();
  const marks = Object.keys(await calls.kafkaConfigs("RETRY.g")).filter((key) => key.startsWith("quire.source."));
  await calls.setKafkaConfigs("RETRY.g", Object.fromEntries(marks.map((key) => [key, undefined])));
  assert.deepEqual((await pullFrom(user, "%RETRY%g", 0, { group: "other" })).bodies, ["open"], "as after an upgrade");
});

test("sources that do not fit into the marks of a topic count as any topic", () => {
  let marks = {};
  for (let at = 0; at < 100; at++) marks = { ...marks, ...sourceMarks(marks, [`topic-${at}`]) };
  const sources = directSourcesOf("DLQ.g", marks);
  assert.ok(sources.includes("topic-49") && !sources.includes("topic-99") && sources.includes(ANY_SOURCE));
});

test("a denial of a queue's topic refuses the calls that would delete, empty or change it, and no others", async () => {
  await using stage = await startStage([...BROAD, "deny all topic ledger", "deny all topic from"]);
  const { admin, shop } = stage;
  for (const name of ["ledger", "other"]) await admin.queue(name).then(() => admin.bind("amq.fanout", name));
  await admin.queue("adopting", { "x-quire-topic": "from" });
  await admin.quire.amqp().declare("policy", { name: "limit", pattern: "^ledger", definition: { "max-length": 9 } });
  const amqp = shop.quire.amqp();
  await assert.rejects(amqp.delete("queue", { name: "ledger" }), DENIED);
  await assert.rejects(amqp.delete("queue", { name: "adopting" }), DENIED);
  await assert.rejects(amqp.delete("vhost", { name: "/" }), DENIED);
  await assert.rejects(amqp.delete("policy", { name: "limit" }), DENIED);
  await assert.rejects(amqp.delete("binding", { source: "amq.fanout", destination: "ledger" }), DENIED);
  await amqp.delete("binding", { source: "amq.fanout", destination: "other" });
  await shop.addRules("deny delete topic other");
  await assert.rejects(shop.policy("^other$", { expires: 60_000 }), DENIED);
  await shop.policy("^other$", { "max-length": 9 });
  await shop.addRules("deny read topic other", "deny alter topic other");
  const group = shop.quire.topic("other").queue("amqp");
  for (const call of [() => group.drain(), () => group.pause()]) await assert.rejects(call(), DENIED);
  await shop.removeRules("deny delete topic other");
  await amqp.delete("queue", { name: "other" });
});

test("a policy that removes messages must not match a denied queue that is declared later", async () => {
  await using stage = await startStage([
    "alter vhost /",
    "deny read queue /:hr.*",
    "deny all topic ledger",
    "deny all topic to",
  ]);
  const { shop } = stage;
  for (const pattern of [".*", "^hr\\.eu$", "^ledger$"])
    await assert.rejects(shop.policy(pattern, { "message-ttl": 1 }), { message: /narrow its pattern/ }, pattern);
  await shop.policy("^(orders|to)$", { "message-ttl": 1 });
  await shop.policy(".*", { "consumer-timeout": 1 });
});

test("a policy that removes messages must not hide behind another one, which its user could delete", async () => {
  await using stage = await startStage(["alter vhost /", "deny read queue /:payroll"]);
  const { shop } = stage;
  const cover = { name: "cover", pattern: "^payroll$", priority: 9, definition: { "consumer-timeout": 1 } };
  await shop.quire.amqp().declare("policy", cover);
  await assert.rejects(shop.policy("^payroll$", { "message-ttl": 1 }), { message: /narrow its pattern/ });
});

test("a pattern may match a prefix unless its form excludes that", () => {
  for (const pattern of ["", "x", "^h", "^hr\\.\\d+", "^x?hr", "^x|hr", "^(x|hr.*)$", "(?i)^HR", "^(?!hr\\.x)"])
    assert.equal(mayMatchPrefix(pattern, "hr."), true, pattern);
  for (const pattern of ["^x", "^hr$", "^hx\\d+", "^(a|b.*)$", "^(?!a|hr\\.).*"])
    assert.equal(mayMatchPrefix(pattern, "hr."), false, pattern);
});

test("a dead letter needs no rule for an MQTT topic, but a denial stops it", async () => {
  await using stage = await startStage([...BROAD, "deny all mqtt door/#"], 1, CROSSING);
  const { admin, shop } = stage;
  await admin.quire.mqtt().map("#", "to");
  await admin.queue("devices", { "x-quire-topic": "to" });
  await admin.bind("amq.fanout", "devices");
  await admin.queue("service");
  await admin.raw.call(1, "queue.bind", { exchange: "amq.topic", queue: "service", routingKey: "#" });
  const arrives = async (exchange: string, key: string, queue: string): Promise<boolean> => {
    await shop.queue(key, expiringTo(exchange, key));
    await shop.publish("", key).then(() => stage.settle());
    return await admin.takes(queue);
  };
  assert.deepEqual(
    [await arrives("amq.topic", "door.7", "service"), await arrives("amq.topic", "lamp.7", "service")],
    [false, true],
  );
  assert.deepEqual(
    [await arrives("amq.fanout", "door/7", "devices"), await arrives("amq.fanout", "lamp/7", "devices")],
    [false, true],
  );

  await admin.exchange("later");
  await admin.queue("wait", expiringTo("amq.topic"));
  await admin.bind("later", "wait");
  assert.deepEqual([await shop.publish("later", "door.7"), await shop.publish("later", "lamp.7")], [false, true]);
});

test("denials of reading hold for the messages of AMQP clients in the exchange, and for an operator's view", async () => {
  await using stage = await startStage(
    [...BROAD, "describe cluster", "read mqtt #", "deny read mqtt door/#"],
    1,
    CROSSING,
  );
  const { admin, shop } = stage;
  await shop.queue("all");
  await shop.raw.call(1, "queue.bind", { exchange: "amq.topic", queue: "all", routingKey: "#" });
  const arrives = async (key: string): Promise<boolean> =>
    (await admin.publish("amq.topic", key)) && (await shop.takes("all"));
  assert.deepEqual([await arrives("door.7"), await arrives("lamp.7")], [false, true]);

  await (await admin.mqtt()).publish("lamp", SECRET, { retain: true });
  const shows = async (): Promise<boolean> =>
    String((await shop.quire.mqtt().retainedMessage("lamp"))?.payload) === SECRET;
  assert.equal(await shows(), true);
  await shop.addRules("deny read exchange /:amq.topic");
  assert.equal(await shows(), false);
});
