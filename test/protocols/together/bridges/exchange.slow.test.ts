/** Messages between MQTT and `amq.topic`, in the in-memory cluster. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import { jsonOfTable, tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { KnownTopology } from "../../../../src/protocols/amqp/service/topology/known-topology.ts";
import { ExchangeLink } from "../../../../src/protocols/mqtt/service/crossing/exchange-link.ts";
import { AuthorRights } from "../../../../src/server/security/author-rights.ts";
import { hostOf } from "../../../../src/testing/broker-configs.ts";
import { persistent } from "../../mqtt/support/mqtt-scenario.ts";
import { Closed, RawClient as MqttClient, publishPacket } from "../../mqtt/support/raw-client.ts";
import { expiringTo, type Stage, startStage } from "../permissions/stage.ts";

type User = Stage["admin"];

const exchange = "amq.topic";
const ON = { "mqtt.exchange": exchange };
const WRITE = `write exchange /:${exchange}`;
const [NOT_AUTHORIZED, QUOTA_EXCEEDED] = [0x87, 0x97];

async function bound(user: User, queue: string, routingKey: string, json: object = {}, isExclusive = false) {
  await user.queue(queue, json, isExclusive);
  await user.raw.call(1, "queue.bind", { exchange, queue, routingKey });
}

async function drain({ raw }: User, queue: string) {
  const messages = [];
  for (;;) {
    raw.send(1, "basic.get", { queue, noAck: true });
    const answer = await raw.next(1, "basic.get-ok", "basic.get-empty");
    if (answer.kind === "basic.get-empty") return messages;
    messages.push({ key: answer.routingKey, body: String(answer.content?.body), ...answer.content?.properties });
  }
}

const bodiesIn = async (user: User, queue: string) => (await drain(user, queue)).map(({ body }) => body);

/** Returns whether the message is confirmed. */
async function send({ raw }: User, routingKey: string, body: string, properties: MessageProperties = {}) {
  raw.publish(1, body, { exchange, routingKey, properties });
  return (await raw.next(1, "basic.ack", "basic.nack")).kind === "basic.ack";
}

async function watch(user: User, filter = "#"): Promise<MqttClient> {
  const client = await user.mqtt();
  await client.subscribe(filter);
  return client;
}

const seenBy = ({ received }: MqttClient): string[] =>
  received.splice(0).flatMap((packet) => (packet.cmd === "publish" ? `${packet.topic} ${packet.payload}` : []));

const willOf = (topic: string) => ({ will: { topic, payload: Buffer.from("gone"), qos: 1, retain: false } }) as const;

test("nothing crosses without the setting", async () => {
  await using stage = await startStage([]);
  const { admin } = stage;
  await bound(admin, "all", "#");
  const device = await watch(admin);
  await device.publish("a/b", "up");
  await send(admin, "c.d", "down");
  await stage.settle();
  assert.deepEqual([await bodiesIn(admin, "all"), seenBy(device)], [["down"], ["a/b up"]]);
});

test("a filter with a dot gets the messages from AMQP that RabbitMQ gives it, and only its own from MQTT", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  const devices = [await watch(admin, "v1.0/#"), await admin.mqtt(persistent("stored"))];
  await devices[1]?.subscribe("v1.0/#");
  await send(admin, "v1.0.a", "down");
  const sender = await admin.mqtt();
  for (const name of ["v1/0/a", "v1.0/a"]) await sender.publish(name, "up");
  await stage.settle();
  for (const device of devices) assert.deepEqual(seenBy(device).sort(), ["v1.0/a up", "v1/0/a down"]);
});

test("the first message of a cluster may be as large as later ones, although the topic of MQTT is still missing", async () => {
  await using stage = await startStage([], 1, ON);
  assert.ok((await stage.admin.quire.topics()).every(({ name }) => name !== "mqtt"));
  assert.equal(await send(stage.admin, "firmware", "x".repeat(1.5 * 2 ** 20)), true);
});

test("each message reaches both sides once and in order, also beside a queue on the topic of MQTT", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  const device = await watch(admin);
  await bound(admin, "all", "#");
  await bound(admin, "temporary", "a.*", {}, true);
  await bound(admin, "adopted", "#", { "x-quire-topic": "mqtt" });
  await admin.exchange("next");
  await admin.queue("behind");
  await admin.bind("next", "behind");
  await admin.raw.call(1, "exchange.bind", { source: exchange, destination: "next", routingKey: "a.#" });
  await admin.raw.call(1, "exchange.bind", { source: "amq.fanout", destination: exchange });
  const sender = await admin.mqtt({ ...persistent("sender"), ...willOf("a/will") });
  const up = [0, 1, 2, 1, 0, 2] as const;
  sender.send(...up.map((qos, at) => publishPacket("a/b", `${at}`, { qos, messageId: at + 1 })));
  await sender.next("pubrec", up.length);
  sender.send(publishPacket("a/b", "5", { qos: 2, messageId: up.length, dup: true }));
  await sender.next("pubrec", up.length);
  sender.close();
  await stage.settle();
  await send(admin, "c.d", "down");
  await admin.publish("amq.fanout", "c.e");
  await admin.publish("amq.direct", "c.f");
  await stage.settle();

  const bodies = [...up.keys()].map(String);
  assert.deepEqual(await bodiesIn(admin, "all"), [...bodies, "gone", "down", "salary"]);
  for (const queue of ["temporary", "behind"]) assert.deepEqual(await bodiesIn(admin, queue), [...bodies, "gone"]);
  assert.deepEqual(seenBy(device), [...bodies.map((body) => `a/b ${body}`), "a/will gone", "c/d down", "c/e salary"]);
  assert.equal((await bodiesIn(admin, "adopted")).length, bodies.length + 3);
});

test("properties are converted in both directions, and an offline session gets a transient message", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  await bound(admin, "up", "up.#");
  const device = await admin.mqtt(persistent("device"));
  await device.subscribe("down/+");
  const userProperties = { unit: ["C", "F"], CC: "other", "quire-key": "forged" };
  const common = { contentType: "text/plain", correlationData: Buffer.from("7"), responseTopic: "down/1" };
  await device.publish("up/1", "a", { properties: { ...common, userProperties, messageExpiryInterval: 60 } });
  await device.publish("up/v1.0", "b", { qos: 0, properties: { correlationData: Buffer.of(0xff) } });
  await device.disconnect();
  const [first, second] = await drain(admin, "up");
  assert.deepEqual(
    { ...first, headers: jsonOfTable(first?.headers ?? []) },
    {
      ...{ key: "up.1", body: "a", deliveryMode: 2, contentType: "text/plain", correlationId: "7" },
      ...{ expiration: "60000", headers: { "x-reply-to-topic": "down.1", unit: "C" } },
    },
  );
  const binaryId = ["x-correlation-id", { type: "S", value: Buffer.of(0xff) }];
  assert.deepEqual(second, { key: "up.v1.0", body: "b", deliveryMode: 1, headers: [binaryId] });

  const headers = tableOfJson({ "x-reply-to-topic": "up.1", n: 5, on: true, list: [1], "mqtt-retain": "true" });
  await send(admin, "down.1", "c", { contentType: "text/plain", correlationId: "7", expiration: "59500", headers });
  const { topic, qos, properties } = await (await admin.mqtt(persistent("device"))).receive();
  const { messageExpiryInterval = 0, userProperties: user, ...rest } = properties ?? {};
  assert.deepEqual(
    [topic, qos, rest, { ...user }],
    ["down/1", 1, { ...common, responseTopic: "up/1" }, { n: "5", on: "true", "mqtt-retain": "true" }],
  );
  assert.ok(messageExpiryInterval > 50 && messageExpiryInterval <= 60);
  assert.deepEqual((await admin.quire.mqtt().retained()).items, []);
});

test("a device needs the rules of both sides, and a denied message or will reaches neither", async () => {
  await using stage = await startStage(["write mqtt #", "deny write mqtt a/secret"], 1, ON);
  const { admin, shop } = stage;
  await bound(admin, "all", "#");
  await bound(admin, "closed", "closed");
  const watcher = await watch(admin);
  const device = await shop.mqtt(persistent("device"));
  assert.equal(await device.publish("a/b", "no exchange"), NOT_AUTHORIZED);
  await assert.rejects(shop.mqtt(willOf("a/will")), { code: NOT_AUTHORIZED });
  await shop.addRules(WRITE, "deny write queue /:closed");
  for (const name of ["a/secret", "a.secret", "closed"])
    assert.equal(await device.publish(name, "denied", { qos: 2, messageId: 1 }), NOT_AUTHORIZED, name);
  assert.equal(await device.publish("a/b", "allowed", { qos: 2, messageId: 1 }), 0);
  (await shop.mqtt(willOf("closed"))).close();
  (await shop.mqtt(willOf("a/will"))).close();
  await stage.settle();
  const late = await shop.mqtt(willOf("a/late"));
  await shop.removeRules(WRITE);
  late.close();
  await stage.settle();
  assert.deepEqual(await bodiesIn(admin, "all"), ["allowed", "gone"]);
  assert.deepEqual(seenBy(watcher), ["a/b allowed", "a/will gone"]);
});

test("a service needs the rules of both sides, also behind another exchange and at a commit", async () => {
  await using stage = await startStage(["write exchange /:*", "write mqtt a/#", "deny write mqtt a/secret"], 1, ON);
  const { admin, shop } = stage;
  await bound(admin, "all", "#");
  await admin.raw.call(1, "exchange.bind", { source: "amq.fanout", destination: exchange });
  const device = await watch(admin);
  for (const key of ["b.c", "a.secret", "a/secret"])
    assert.deepEqual([await send(shop, key, "denied"), await shop.publish("amq.fanout", key)], [false, false], key);
  assert.equal(await send(shop, "a.b", "x".repeat(3 * 2 ** 20)), false);
  assert.deepEqual([await send(shop, "a.b", "allowed"), await send(shop, "a.#", "no name")], [true, true]);
  await shop.raw.call(2, "channel.open");
  await shop.raw.call(2, "tx.select");
  for (const end of ["tx.rollback", "tx.commit"] as const) {
    shop.raw.publish(2, end, { exchange, routingKey: "a.b" });
    await shop.raw.call(2, end);
  }
  shop.raw.publish(2, "withdrawn", { exchange, routingKey: "a.b" });
  await stage.settle();
  await shop.addRules("deny write topic mqtt");
  await assert.rejects(shop.raw.call(2, "tx.commit"), { replyCode: 403 });
  await stage.settle();
  assert.deepEqual(await bodiesIn(admin, "all"), ["allowed", "no name", "tx.commit"]);
  assert.deepEqual(seenBy(device), ["a/b allowed", "a/b tx.commit"]);
  assert.deepEqual((await admin.quire.mqtt().summary()).dropped, [{ reason: "not_crossed", count: 9 }]);
});

test("a denial of reading holds on the other side", async () => {
  const rules = [`read exchange /:${exchange}`, "all queue /:*", "read mqtt #", "deny read mqtt a/secret"];
  await using stage = await startStage(rules, 1, ON);
  const { admin, shop } = stage;
  await bound(shop, "all", "#");
  const [device, reader] = [await admin.mqtt(), await watch(shop)];
  for (const name of ["a/secret", "a/b"]) assert.equal(await device.publish(name, name), 0);
  await stage.settle();
  assert.deepEqual([await bodiesIn(shop, "all"), seenBy(reader)], [["a/b"], ["a/b a/b"]]);
  await shop.addRules(`deny read exchange /:${exchange}`);
  await shop.raw.call(1, "queue.delete", { queue: "all" });
  await send(admin, "a.b", "command");
  await stage.settle();
  assert.deepEqual(seenBy(reader), []);
});

test("a full queue refuses a message with QoS 1, and keeps none with QoS 0 from subscribers", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  await bound(admin, "short", "#", { "x-max-length": 1, "x-overflow": "reject-publish" });
  const device = await watch(admin);
  assert.deepEqual([await device.publish("a", "1"), await device.publish("a", "2")], [0, QUOTA_EXCEEDED]);
  await device.publish("a", "3", { qos: 0 });
  assert.equal(await device.publish("x".repeat(256), "4"), 0x90);
  const old = new MqttClient(stage.cluster.startClient().connectSocket(`${hostOf(1)}:1883`), 4);
  await old.connect();
  await assert.rejects(old.publish("a", "5"), Closed);
  await stage.settle();
  assert.deepEqual([await bodiesIn(admin, "short"), seenBy(device)], [["1"], ["a 1", "a 3"]]);
  assert.deepEqual((await admin.quire.mqtt().summary()).dropped, [{ reason: "not_crossed", count: 4 }]);
});

test("a message finds its queues among thousands of bindings", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  for (const queue of ["even", "odd"]) await admin.queue(queue, {}, true);
  const count = 5_000;
  for (let at = 0; at < count; at++)
    admin.raw.send(1, "queue.bind", {
      exchange,
      queue: at % 2 ? "odd" : "even",
      routingKey: `d.${at}.*`,
      noWait: true,
    });
  await admin.queue("last");
  const device = await admin.mqtt();
  for (const at of [0, 4_999, count, 2]) await device.publish(`d/${at}/heat`, `${at}`);
  assert.deepEqual([await bodiesIn(admin, "even"), await bodiesIn(admin, "odd")], [["0", "2"], ["4999"]]);
});

test("a burst with more copies than one batch takes reaches every queue in order", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  for (let at = 0; at < 100; at++) await bound(admin, `q${at}`, "#", { "x-max-length": 2 }, true);
  const [device, watcher] = [await admin.mqtt(), await watch(admin, "last")];
  const names = [...Array<string>(700).fill("a"), "last"];
  device.send(...names.map((name, at) => publishPacket(name, `${at}`)));
  await watcher.receive();
  for (const queue of ["q0", "q99"]) assert.deepEqual(await bodiesIn(admin, queue), ["699", "700"]);
});

for (const victim of [1, 2]) {
  test(`acknowledged messages and wills cross when broker ${victim} dies`, async () => {
    await using stage = await startStage([], 3, ON);
    const other = (victim % 3) + 1;
    const rules = ["all exchange /:*", "all queue /:*", "all mqtt #"];
    const [lost, kept] = [await stage.addUser("lost", rules, victim), await stage.addUser("kept", rules, other)];
    for (const name of ["lost", "kept", "will"]) await bound(kept, name, `up.${name}`);
    const away = await kept.mqtt(persistent("away"));
    await away.subscribe("down/#");
    await away.disconnect();
    const devices = { lost: await lost.mqtt(willOf("up/will")), kept: await kept.mqtt(persistent("kept")) };
    const acknowledged: Record<string, string[]> = { lost: [], kept: [], "down/lost": [], "down/kept": [] };
    const count = 20;
    async function run(list: string, publish: (body: string) => Promise<boolean>): Promise<void> {
      for (let at = 0; at < count && (await publish(`${at}`).catch(() => false)); at++) {
        acknowledged[list]?.push(`${at}`);
        if (list === "lost" && at === 5) stage.cluster.kill(victim);
      }
    }
    await Promise.all([
      run("lost", async (body) => (await devices.lost.publish("up/lost", body)) === 0),
      run("kept", async (body) => (await devices.kept.publish("up/kept", body, { qos: 2 })) === 0),
      run("down/lost", (body) => send(lost, "down.lost", body)),
      run("down/kept", (body) => send(kept, "down.kept", body)),
    ]);
    await assert.rejects(devices.lost.ping(), Closed);
    await kept.raw.call(1, "basic.consume", { queue: "will", noAck: true });
    assert.equal(String((await kept.raw.next(1, "basic.deliver")).content?.body), "gone");

    const back = await kept.mqtt(persistent("away"));
    await stage.settle();
    const seen = seenBy(back);
    const arrived: Record<string, string[]> = {
      lost: await bodiesIn(kept, "lost"),
      kept: await bodiesIn(kept, "kept"),
    };
    for (const name of ["down/lost", "down/kept"])
      arrived[name] = seen.flatMap((line) => (line.startsWith(name) ? line.slice(name.length + 1) : []));
    for (const [list, bodies] of Object.entries(acknowledged)) {
      assert.deepEqual(arrived[list]?.slice(0, list.endsWith("lost") ? bodies.length : undefined), bodies, list);
      assert.ok(list.endsWith("lost") ? bodies.length > 0 : bodies.length === count, list);
    }
  });
}

const droppedBy = async ({ quire }: User) => (await quire.mqtt().summary()).dropped;

test("a queue on another topic of MQTT gets its copy, and subscribers get no second one", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  await admin.quire.mqtt().map("to/#", "to");
  const device = await watch(admin);
  await bound(admin, "mapped", "alarms.#", { "x-quire-topic": "to" });
  await bound(admin, "default", "to.#", { "x-quire-topic": "mqtt" });
  for (const level of ["alarms", "to"]) {
    await device.publish(`${level}/1`, `${level} up`);
    await send(admin, `${level}.2`, `${level} down`);
  }
  await stage.settle();
  const bodies = ["alarms down", "alarms up", "to down", "to up"];
  for (const queue of ["mapped", "default"]) assert.deepEqual((await bodiesIn(admin, queue)).sort(), bodies, queue);
  assert.deepEqual(seenBy(device).sort(), ["alarms/1 alarms up", "alarms/2 alarms down", "to/1 to up", "to/2 to down"]);
});

test("the dead letter of a crossed message does not reach subscribers under another name", async () => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  const device = await watch(admin);
  await admin.queue("adopted", { "x-quire-topic": "mqtt" });
  await admin.bind("amq.fanout", "adopted");
  await bound(admin, "stored", "#", expiringTo("amq.fanout"));
  await bound(admin, "temporary", "#", expiringTo("amq.fanout"), true);
  await device.publish("secret/x", "up");
  await send(admin, "secret.y", "down");
  await stage.settle();
  assert.deepEqual(seenBy(device), ["secret/x up", "secret/y down"]);
  assert.deepEqual((await bodiesIn(admin, "adopted")).sort(), ["down", "down", "down", "up", "up", "up"]);
});

test("a denial holds for every routing key, even one that is no MQTT topic", async () => {
  const rules = [WRITE, "write mqtt #", "deny write mqtt sensors/#", "deny write mqtt +/heat"];
  await using stage = await startStage(rules, 1, ON);
  const { admin, shop } = stage;
  await bound(admin, "all", "#");
  for (const key of ["sensors.7.heat.+", "#.heat"]) assert.equal(await send(shop, key, "denied"), false, key);
  for (const key of ["", "a"])
    for (const name of ["CC", "BCC"])
      assert.equal(await send(shop, key, "denied", { headers: tableOfJson({ [name]: ["b", "sensors.7"] }) }), false);
  await send(shop, "", "allowed", { headers: tableOfJson({ BCC: ["b"] }) });
  assert.deepEqual(await bodiesIn(admin, "all"), ["allowed"]);
});

test("a binding that skips denied MQTT topics is reported once, and not as suspended", async (t) => {
  const rules = [`read exchange /:${exchange}`, "all queue /:*", "deny read mqtt secret/#"];
  await using stage = await startStage(rules, 1, ON);
  await bound(stage.shop, "all", "#");
  const reports = t.mock.method(AuthorRights.prototype, "skipping");
  const device = await stage.admin.mqtt();
  for (const name of ["secret/1", "secret/2", "open"]) await device.publish(name, name);
  await stage.settle(10_000);
  assert.deepEqual(await bodiesIn(stage.shop, "all"), ["open"]);
  assert.deepEqual([reports.mock.callCount(), await stage.suspended()], [1, []]);
});

test("a coordinator that is deposed while it routes a will sends no copy", async (t) => {
  await using stage = await startStage([], 1, ON);
  const { admin } = stage;
  await bound(admin, "all", "#");
  const { sendWill } = ExchangeLink.prototype;
  const deposed: typeof sendWill = function (this: ExchangeLink, entry) {
    const leadership = new AbortController();
    const sent = sendWill.call(this, entry, leadership.signal);
    leadership.abort(new QuireError("NOT_READY", "deposed"));
    return sent;
  };
  const wills = t.mock.method(ExchangeLink.prototype, "sendWill", deposed);
  (await admin.mqtt(willOf("a/will"))).close();
  await stage.settle();
  assert.deepEqual([wills.mock.callCount(), await bodiesIn(admin, "all")], [1, []]);
});

for (const needs of ["controller", "all-brokers"]) {
  test(`subscribers get wills and QoS 0 while a queue has no quorum, and confirms need ${needs}`, async () => {
    await using stage = await startStage([], 3, { ...ON, "amqp.confirmNeeds": needs });
    const { admin } = stage;
    const single = admin.quire.topic("single");
    await single.create({ partitions: 1, replicas: 1 });
    await bound(admin, "stalled", "#", { "x-quire-topic": "single" });
    const victim = (await single.describe()).partitionStates[0]?.leader as number;
    const user = await stage.addUser(
      "kept",
      ["all exchange /:*", "all mqtt #", "write topic single"],
      (victim % 3) + 1,
    );
    const watcher = await watch(user);
    stage.cluster.kill(victim);
    const { clock } = stage.cluster.startClient();
    await stage.settle();
    const device = await user.mqtt(willOf("a/will"));
    const startMs = clock.monotonicMs();
    device.send(publishPacket("a/b", "last", { qos: 0 }));
    await device.ping();
    device.close();
    assert.deepEqual([(await watcher.receive()).topic, (await watcher.receive()).topic], ["a/b", "a/will"]);
    assert.ok(clock.monotonicMs() - startMs < 10_000);
    assert.deepEqual(await droppedBy(admin), [{ reason: "not_crossed", count: 2 }]);
  });
}

test("a message with QoS 0 and without a queue does not wait for the controller", async (t) => {
  await using stage = await startStage([], 1, ON);
  const device = await watch(stage.admin);
  t.mock.method(KnownTopology.prototype, "catchUp", () => new Promise(() => {}));
  await device.publish("a/b", "up", { qos: 0 });
  await stage.settle(500);
  assert.deepEqual(seenBy(device), ["a/b up"]);
});
