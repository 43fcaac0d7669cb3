import assert from "node:assert/strict";
import { test } from "node:test";
import { expiringTo, SECRET, type Stage, startStage } from "./stage.ts";

const SUGGESTED = ["all exchange /:*", "all queue /:orders*"];
const BROAD = ["all exchange /:*", "all queue /:*", "all topic *", "all group *", "alter vhost /"];

test("the rules that the manual suggests let dead letters reach other queues, and an adopted topic through a permitted queue", async () => {
  await using stage = await startStage(SUGGESTED);
  const { admin, shop } = stage;
  await admin.queue("failed");
  await admin.queue("orders", { "x-quire-topic": "to" });
  for (const target of ["failed", "orders"]) {
    await shop.queue(`orders-${target}`, expiringTo("", target));
    await shop.publish("", `orders-${target}`);
    await stage.settle();
    assert.ok(await admin.takes(target), target);
  }
});

test("a denied dead letter holds up no other, and outlasts a restart", async () => {
  await using stage = await startStage([...SUGGESTED, "deny all topic to"]);
  const { admin, shop, cluster } = stage;
  await admin.queue("pay", { "x-quire-topic": "to" });
  await admin.queue("free");
  await shop.queue("orders", expiringTo(""));
  await shop.bind("amq.fanout", "orders");
  for (const key of ["pay", "free"]) await admin.publish("amq.fanout", key).then(() => stage.settle());
  assert.ok(await admin.takes("free"));

  await assert.rejects(shop.queue("orders-delay", expiringTo("", "pay")), { replyCode: 403 });

  cluster.kill(1);
  await cluster.restart(1);
  await stage.settle();
  assert.equal(await stage.hasRecord("to"), false);
  await admin.quire.amqp().declare("queue", { name: "orders", arguments: expiringTo("") });
  await stage.settle();
  assert.ok(await stage.hasRecord("to"));
});

const DENIAL = "deny read exchange /:amq.fanout";
const SUSPENDED_MS = 20_000;

/** The administrator has bound the queue `all` to `amq.fanout`, and `shop` the queue `orders`. */
async function startFanout(brokers = 1): Promise<Stage> {
  const stage = await startStage(SUGGESTED, brokers, { "amqp.suspendedRouteMs": `${SUSPENDED_MS}ms` });
  await stage.admin.queue("all");
  await stage.admin.bind("amq.fanout", "all");
  await stage.shop.queue("orders");
  await stage.shop.bind("amq.fanout", "orders");
  return stage;
}

const taken = async ({ admin }: Stage): Promise<boolean[]> => [await admin.takes("all"), await admin.takes("orders")];
const delivered = async (stage: Stage): Promise<boolean[]> => [
  await stage.admin.publish("amq.fanout"),
  ...(await taken(stage)),
];

test("a suspended binding refuses confirmed messages for a limited time, which begins again with each suspension", async () => {
  await using stage = await startFanout(3);
  const { admin, shop, settle } = stage;
  assert.deepEqual(await delivered(stage), [true, true, true]);
  await shop.addRules(DENIAL);
  assert.deepEqual(await delivered(stage), [false, false, false]);
  await settle(SUSPENDED_MS / 2);
  await shop.addRules("read topic unrelated");
  assert.deepEqual(await delivered(stage), [false, false, false]);
  await settle(SUSPENDED_MS / 2);
  assert.deepEqual(await delivered(stage), [true, true, false]);
  await settle();
  assert.match((await stage.suspended()).join(), /to queue 'orders'/);

  await admin.raw.call(1, "queue.unbind", { exchange: "amq.fanout", queue: "all" });
  assert.deepEqual(await delivered(stage), [true, false, false]);

  await shop.removeRules(DENIAL);
  await shop.addRules(DENIAL);
  assert.deepEqual(await delivered(stage), [false, false, false]);
  await shop.removeRules(DENIAL);
  assert.deepEqual(await delivered(stage), [true, false, true]);
});

test("a suspended binding refuses a transaction, but no message without a confirm, and none that reaches its queue otherwise", async () => {
  await using stage = await startFanout();
  const { admin, shop } = stage;
  await shop.queue("orders-live", {}, true);
  await shop.bind("amq.fanout", "orders-live");
  await shop.addRules(DENIAL);
  await admin.raw.call(2, "channel.open");
  admin.raw.publish(2, SECRET, { exchange: "amq.fanout" });
  await admin.raw.call(2, "tx.select");
  assert.deepEqual(await taken(stage), [true, false]);

  admin.raw.publish(2, SECRET, { exchange: "amq.fanout" });
  await assert.rejects(admin.raw.call(2, "tx.commit"), { replyCode: 403 });
  assert.deepEqual(await taken(stage), [false, false]);

  await admin.raw.call(1, "queue.bind", { exchange: "amq.fanout", queue: "orders", routingKey: "other" });
  assert.deepEqual([...(await delivered(stage)), await shop.takes("orders-live")], [true, true, true, false]);
});

test("a dead letter waits for a suspended binding for a limited time, but not for one that is only denied its origin", async () => {
  await using stage = await startFanout();
  const { admin, shop, settle } = stage;
  await admin.queue("in", expiringTo("amq.fanout"));
  const expire = () => admin.publish("", "in").then(() => settle());
  await shop.addRules(DENIAL);
  await expire();
  assert.deepEqual(await taken(stage), [false, false]);
  await shop.removeRules(DENIAL).then(() => settle());
  assert.deepEqual(await taken(stage), [true, true]);

  await shop.addRules("deny read queue /:in");
  await expire();
  assert.deepEqual(await taken(stage), [true, false]);

  await shop.addRules(DENIAL);
  await expire();
  await settle(SUSPENDED_MS);
  // The periodic retry would come only after a minute of protocol time.
  await shop.addRules("read topic unrelated").then(() => settle());
  assert.deepEqual(await taken(stage), [true, false]);
});

test("a dead letter that is denied after it has reached a target holds up no other, and reaches that target once", async () => {
  await using stage = await startStage(SUGGESTED);
  const { admin, shop, settle } = stage;
  for (const queue of ["copy", "free"]) await admin.queue(queue);
  await admin.queue("full", { "x-max-length": 1, "x-overflow": "reject-publish" });
  await admin.publish("", "full");
  for (const [queue, routingKey] of Object.entries({ copy: "a", full: "a", free: "b" })) {
    await admin.raw.call(1, "queue.bind", { exchange: "amq.direct", queue, routingKey });
  }
  await shop.queue("orders", expiringTo("amq.direct"));
  await shop.bind("amq.fanout", "orders");
  await admin.publish("amq.fanout", "a").then(() => settle());
  await shop.addRules("deny write queue /:full");
  await admin.publish("amq.fanout", "b").then(() => settle());
  assert.deepEqual(
    [await admin.takes("free"), await admin.takes("copy"), await admin.takes("full")],
    [true, true, true],
  );
  await shop.removeRules("deny write queue /:full").then(() => settle());
  assert.deepEqual([await admin.takes("copy"), await admin.takes("full")], [false, true]);
});

/** Declares one route of each kind. Those of AMQP lead from the exchange `x` to the queue `last`. */
async function declareChain(user: Stage["shop"]): Promise<void> {
  await user.exchange("x", { "alternate-exchange": "amq.fanout" });
  await user.queue("first", expiringTo("", "second"));
  await user.bind("amq.fanout", "first");
  await user.queue("second");
  await user.policy("^second$", { "message-ttl": 100, "dead-letter-exchange": "", "dead-letter-routing-key": "last" });
  await user.queue("last");
  await user.from.queue("g").create({ deadLetterTopic: "to" });
  await user.from.schedule("s", SECRET, { everyMs: 1_000 });
}

test("routes work while one of their authors has the rules, even after its deletion, until a denial stops them", async () => {
  await using stage = await startStage(BROAD, 3);
  const { admin, shop } = stage;
  await declareChain(shop);
  const next = await stage.addUser("next", BROAD, 2);
  await declareChain(next);
  const use = async (): Promise<void> => {
    for (const [exchange, key] of [["x"], ["amq.fanout"], ["", "first"], ["", "second"]] as const)
      await admin.publish(exchange, key);
    await admin.sendExpiring();
    await stage.settle();
  };
  await shop.removeRules(...BROAD);
  for (const user of ["shop", "next"]) await admin.quire.security.deleteUser(user);
  // A deployment script creates its user again, at first without rules.
  await admin.quire.security.createUser("next");
  await use();
  assert.deepEqual([await stage.suspended(), await admin.takes("last"), await stage.hasRecord("to")], [[], true, true]);
  await next.addRules(...BROAD.slice(0, 3).map((rule) => `deny ${rule}`));
  await use();
  assert.equal((await stage.suspended()).filter((text) => text.includes("its author next may not")).length, 6);
});

test("a route keeps the denials of its deleted author, and stays suspended if a rule was taken away before", async () => {
  for (const revoke of [
    (shop: Stage["shop"]) => shop.addRules(DENIAL),
    (shop: Stage["shop"]) => shop.removeRules("all exchange /:*"),
  ]) {
    await using stage = await startFanout();
    await revoke(stage.shop);
    await stage.admin.quire.security.deleteUser("shop");
    assert.equal(await stage.admin.publish("amq.fanout"), false);
  }
});

test("a denial outlasts the deletion of a later user with the author's name, and the status says so", async () => {
  await using stage = await startFanout();
  const { security } = stage.admin.quire;
  await security.deleteUser("shop");
  await security.createUser("shop");
  await stage.shop.addRules(DENIAL);
  await security.deleteUser("shop");
  assert.equal(await stage.admin.publish("amq.fanout"), false);
  await stage.settle();
  assert.match(String(await stage.suspended()), /was deleted with this denial, so no change of the rules resumes/);
});

test("a route without an author gets none from a later declaration", async () => {
  await using stage = await startStage(BROAD);
  const { admin, shop } = stage;
  await declareChain(admin);
  await declareChain(shop);
  await admin.quire.security.deleteUser("shop");
  await admin.publish("x");
  await admin.sendExpiring();
  await stage.settle();
  assert.deepEqual([await stage.suspended(), await admin.takes("last"), await stage.hasRecord("to")], [[], true, true]);
});

test("a policy cannot remove the messages of a denied queue, and needs no rule for limits on others", async () => {
  await using stage = await startStage(["alter vhost /", "deny all topic from"]);
  await stage.admin.queue("pay", { "x-quire-topic": "from" });
  await stage.admin.queue("other");
  await assert.rejects(stage.shop.policy("^pay", { "max-length": 1 }), { reason: "PERMISSION_DENIED" });
  await stage.shop.policy("^other", { "max-length": 1 });
});

test("the retry of an MQTT message reaches no device, but a delayed AMQP message does", async () => {
  await using stage = await startStage(["read mqtt #", "deny read mqtt private/#"]);
  const { admin, shop } = stage;
  await admin.quire.mqtt().map("#", "to");
  const viewer = await shop.mqtt();
  await viewer.subscribe("#");
  await admin.queue("wait", expiringTo("", "ingest"));
  await admin.queue("ingest", {
    "x-quire-topic": "to",
    "x-dead-letter-exchange": "",
    "x-dead-letter-routing-key": "wait",
  });
  const device = await admin.mqtt();
  for (const send of [
    () => device.publish("private/door", "4711"),
    () => admin.to.send("4711", { key: "private/door" }),
  ]) {
    await send();
    const { deliveryTag } = await admin.raw.call(1, "basic.get", { queue: "ingest" });
    admin.raw.send(1, "basic.reject", { deliveryTag });
    await stage.settle();
    assert.ok(await admin.takes("ingest"));
  }
  await admin.publish("", "wait");
  await stage.settle();
  assert.equal(String((await viewer.receive()).payload), SECRET);
});
