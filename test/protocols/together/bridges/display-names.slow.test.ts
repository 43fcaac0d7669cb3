/** The console and the command line show the things of all protocols under the names that their users gave them. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { servedQueueCommand } from "../../../../src/base/queues/served-queue-guards.ts";
import { shownKind, shownName } from "../../../../src/base/topics/display-name.ts";
import { text } from "../../../../src/client/index.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";
import { until } from "../../../support/until.ts";
import { pullMessages, remotingOverTcp, sendBack, subscribe } from "../../rocketmq/support/remoting-pulls.ts";
import { FiveClients } from "./five-clients.ts";

const QUEUE = "Bob's new_orders";
const reused = new ReusedQuire();
let clients: FiveClients;

const run = (...args: string[]) => reused.run([...args, "--brokers", clients.cluster.brokers.addresses.join()]);
const onScreen = async (...args: string[]): Promise<string> =>
  (await reused.run([...args, "--brokers", clients.cluster.brokers.addresses.join()], { hasScreen: true })).stdout;

before(async () => {
  clients = await FiveClients.start();
  const { quire, rabbit } = clients;
  await clients.create("orders");
  const channel = await rabbit.createChannel();
  await channel.assertQueue(QUEUE);
  await channel.assertQueue("audit log", { arguments: { "x-queue-type": "stream" } });
  await clients.consumeAmqp(QUEUE, () => {});
  for (const args of [
    ["vhost", "create", "shop"],
    ["queue", "create", QUEUE, "--vhost", "shop"],
  ])
    assert.equal((await run("amqp", ...args)).code, 0);
  const orders = quire.topic("orders", { serializer: text });
  await orders.send("x");
  await (await orders.respond("pricing.eu", () => "y")).close();
  for (const name of ["orders.pricing.eu.dead", "orders.nobody.dead", "notes", "notes.replies", "DLQ.Rockets"])
    await quire.topic(name).create({ partitions: 1 });
  await clients.readers("orders")["RocketMQ consumer with gRPC"]?.(
    () => {},
    () => true,
  );
  const remoting = remotingOverTcp(clients.cluster.brokers.remotingAddresses[0]);
  const [message] = await pullMessages(remoting, "orders", 1);
  await subscribe(remoting, "Billing", { topic: "orders" });
  if (message !== undefined) await sendBack(remoting, "Billing", message);
  remoting.close();
  await until(async () => (await quire.statistics().topics()).total === (await quire.topics()).length);
});
after(async () => {
  await reused.close();
  await clients?.[Symbol.asyncDispose]();
});

test("derived topics are left out of a list on request, and found under their owner", async () => {
  const statistics = clients.quire.statistics();
  const { items, derived, total } = await statistics.topics({ withoutDerived: true });
  assert.deepEqual(
    items.map(shownName).filter((name) => name !== "mqtt"),
    ["audit log", "notes", "notes.replies", "orders", "orders.nobody.dead"],
  );
  assert.equal(total + (derived ?? 0), (await statistics.topics()).total);
  const namesOf = async (options: object) => (await statistics.topics(options)).items.map(shownName);
  assert.deepEqual(await namesOf({ ownerTopic: "orders" }), ["pricing.eu (dead letters)", "orders (replies)"]);
  assert.deepEqual(await namesOf({ contains: "rockets" }), ["Rockets (dead letters)"]);
  assert.deepEqual(await namesOf({ contains: "billing" }), ["Billing (retries)", "Billing (delayed retries)"]);
  assert.deepEqual(await namesOf({ contains: "bob's new_" }), [QUEUE, QUEUE]);
  assert.doesNotMatch(await onScreen("topic", "list"), /DLQ|RETRY|Bob|orders\.replies/);
  assert.match(
    await onScreen("topic", "list", "--all"),
    /^Bob's new_orders \(AMQP queue in shop\) .*orders\.replies/ms,
  );
});

test("queues and connections are listed and found by the names of their users", async () => {
  const { items } = await clients.quire.statistics().queues();
  assert.deepEqual(
    items.map((queue) => `${shownName(queue)}: ${queue.display ? shownKind(queue.display) : "-"}`).sort(),
    [
      "Billing (delayed retries): RocketMQ group",
      `${QUEUE}: AMQP queue`,
      `${QUEUE}: AMQP queue in shop`,
      "Rockets: RocketMQ group",
      "orders: AMQP queue",
      "pricing.eu: -",
    ],
  );
  assert.equal((await clients.quire.statistics().queues({ contains: "bob's" })).total, 2);
  const connections = await clients.quire.connections().list({ contains: "bob's" });
  assert.deepEqual(
    connections.items.flatMap(({ subscriptions }) => subscriptions.map(shownName)),
    [QUEUE],
  );
  const listed = await onScreen("queue", "list");
  assert.match(listed, /^Bob's new_orders +– .* AMQP queue in shop\norders +orders .* AMQP queue$/m);
  assert.doesNotMatch(listed, /amqp/);
});

test("commands take the name of an AMQP queue or stream, and ask for the virtual host if several have it", async () => {
  assert.match((await run("queue", "jobs", QUEUE)).stderr, /2 virtual hosts have an AMQP queue .* --vhost/);
  assert.match(
    (await run("queue", "pause", QUEUE, "--vhost", "shop")).stdout,
    /^AMQP queue 'Bob's new_orders' in vhost 'shop' is paused.* resume 'Bob'\\''s new_orders' --vhost shop$/m,
  );
  const paused = (await clients.quire.queues({ displayName: QUEUE })).filter((queue) => queue.paused);
  assert.deepEqual(
    paused.map(({ display }) => display?.vhost),
    ["shop"],
  );
  assert.match((await run("queue", "jobs", "orders")).stdout, /^0:0 .* x$/m);
  assert.match(
    (await run("topic", "describe", "audit log", "--vhost", "/")).stdout,
    /^topic +amqp\._2F\.audit_20log$/m,
  );
  for (const command of ["queue", "topic"]) assert.equal((await run(command, "describe", "x", "--vhost", "/")).code, 4);
});

test("lists in a pipe have every topic and group, under the names that all calls take", async () => {
  const words = async (thing: string, count: number): Promise<string[]> =>
    (await run(thing, "list")).stdout
      .split("\n")
      .slice(1, -1)
      .map((line) => line.split(/ +/, count).join(" "));
  assert.deepEqual(
    await words("topic", 1),
    (await clients.quire.topics()).map(({ name }) => name),
  );
  assert.deepEqual(
    await words("queue", 2),
    (await clients.quire.queues()).map(({ group, topic }) => `${group} ${topic}`),
  );
  assert.match((await run("top", "queues", "--once")).stdout, /^amqp\S* +amqp\.shop\.Bob/m);
  assert.match((await run("queue", "describe", "orders")).stdout, /^AMQP queue +orders in \/\ngroup +amqp\S*\ntopic /);
});

test("the pages of statistics can be sorted by the names of users", async () => {
  const statistics = clients.quire.statistics();
  for (const list of ["topics", "queues"] as const) {
    const first = await statistics[list]({ byDisplayName: true, pageSize: 2 });
    const rest = await statistics[list]({ byDisplayName: true, after: first.next ?? "" });
    const names = [...first.items, ...rest.items].map((row) => shownName(row).toLowerCase());
    assert.deepEqual([names, names.length], [names.toSorted(), first.total]);
  }
  const { items } = await statistics.queues({ byDisplayName: true, order: "dead" });
  assert.deepEqual(items.slice(0, 2).map(shownName), ["Billing (delayed retries)", QUEUE]);
});

test("a change that names a missing group does not hit the AMQP queue of that name", async () => {
  const { code, stderr } = await run("queue", "drain", "orders", "--yes");
  assert.equal(code, 4);
  assert.match(stderr, /to change the AMQP queue 'orders', add --vhost \/$/m);
  assert.match((await run("queue", "jobs", "orders")).stdout, /^0:0 .* x$/m);
});

test("the advised command deletes a queue whose name looks like an option", async () => {
  const channel = await clients.rabbit.createChannel();
  await channel.assertQueue("--yes");
  const [, ...words] = servedQueueCommand("delete", { vhost: "/", name: "--yes" }).split(" ");
  const { code } = await reused.run(words, {
    environment: { QUIRE_BROKERS: clients.cluster.brokers.addresses.join() },
  });
  assert.equal(code, 0);
  await until(async () => (await clients.quire.queues({ displayName: "--yes" })).length === 0);
});
