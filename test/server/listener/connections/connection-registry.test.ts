import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConnectionSelection } from "../../../../src/base/connections/connection-description.ts";
import { type ConnectionQuery, placeOf } from "../../../../src/base/connections/connection-query.ts";
import {
  kafkaGroupSubscription,
  queueSubscription,
  topicSubscription,
} from "../../../../src/base/connections/subscription-log.ts";
import type { QuireError } from "../../../../src/base/errors.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { ConnectionRegistry } from "../../../../src/server/listener/connections/connection-registry.ts";
import { TrafficBook } from "../../../../src/server/routing/traffic/traffic-book.ts";
import { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { refusal } from "../../../support/refusals.ts";

function createRegistry(seed = 1) {
  const clock = new FakeClock();
  const book = new TrafficBook({ clock, lane: () => immediateLane });
  const registry = new ConnectionRegistry({
    book,
    lane: immediateLane,
    scheduler: new Scheduler(clock),
    nodeId: 2,
    clock,
    random: new RandomStream(seed, "run"),
  });
  const open = (protocol = "grpc", address = "10.0.0.7:4000") => {
    const traffic = { bytesRead: 0, bytesWritten: 0 };
    const closes: QuireError[] = [];
    return {
      traffic,
      closes,
      connection: registry.add({ protocol, address, isEncrypted: false, traffic, close: (why) => closes.push(why) }),
    };
  };
  const list = (query: Partial<ConnectionQuery> = {}) =>
    registry.list({ selection: {}, order: "age", after: undefined, countMax: 100, ...query });
  const first = () => list().connections[0] ?? assert.fail("there is a connection");
  return { clock, book, registry, open, list, first };
}

test("rates cover the last five to ten seconds, and fall to zero", () => {
  const { clock, open, first } = createRegistry();
  const { traffic, connection } = open();
  clock.advance(60_000);
  for (let second = 0; second < 12; second++) {
    clock.advance(500);
    traffic.bytesRead += 1_000;
    traffic.bytesWritten += 30;
    connection.countRequest();
    clock.advance(500);
  }
  const { bytesIn, bytesOut, requests, openMs } = first();
  assert.deepEqual(
    { bytesIn, bytesOut, requests, openMs },
    { bytesIn: 1_000, bytesOut: 30, requests: 1, openMs: 72_000 },
  );
  clock.advance(10_000);
  assert.deepEqual([first().bytesIn, first().bytesOut, first().requests], [0, 0, 0]);
});

test("any number of connections share one timer, which samples all of them and ends with the last", async () => {
  const { clock, registry, open, list } = createRegistry();
  const opened = Array.from({ length: 2_500 }, () => open());
  assert.equal(clock.timers, 1);
  for (const { traffic } of opened) traffic.bytesRead = 1_000;
  for (let sample = 0; sample < 2; sample++) {
    clock.advance(5_000);
    await new Promise<void>((resolve) => clock.soon(resolve));
  }
  assert.equal(list({ order: "traffic" }).connections[0]?.bytesIn, 0);
  for (const { connection } of opened) registry.remove(connection);
  assert.deepEqual([clock.timers, list().total], [0, 0]);
});

test("a connection shows its latest users, and a request without a login hides none", () => {
  const { open, first, list } = createRegistry();
  const { connection } = open();
  for (const principal of ["ann", "bob", "ann"]) connection.identify({ principal, credential: "token" }, "proxy");
  connection.identify({ principal: undefined }, "");
  const { user, credential, otherUsers, clientId } = first();
  assert.deepEqual(
    { user, credential, otherUsers, clientId },
    { user: "ann", credential: "token", otherUsers: ["bob"], clientId: "proxy" },
  );
  assert.equal(list({ selection: { user: "bob" } }).total, 1);
  for (let count = 0; count < 50; count++) connection.identify({ principal: `user-${count}`, credential: "jwt" }, "");
  assert.equal(first().otherUsers.length, 10);
});

test("a held subscription stays until its last stream ends, and that of a request for about a minute", () => {
  const { clock, open, first } = createRegistry();
  const { subscriptions } = open().connection;
  const [one, two] = [subscriptions.hold(topicSubscription("orders")), subscriptions.hold(topicSubscription("orders"))];
  subscriptions.touch(kafkaGroupSubscription("orders"));
  one();
  one();
  clock.advance(60_000);
  assert.deepEqual(first().subscriptions, [topicSubscription("orders"), kafkaGroupSubscription("orders")]);
  clock.advance(5_000);
  assert.deepEqual(first().subscriptions, [topicSubscription("orders")]);
  two();
  assert.deepEqual(first().subscriptions, []);
});

test("a connection lists at most 100 subscriptions, and says so while it has more", () => {
  const { open, first } = createRegistry();
  const { subscriptions } = open().connection;
  const releases = Array.from({ length: 102 }, (_, at) => subscriptions.hold(topicSubscription(`topic-${at}`)));
  releases.pop()?.();
  assert.deepEqual([first().subscriptions.length, first().hasMoreSubscriptions], [100, true]);
  releases.pop()?.();
  assert.deepEqual([first().subscriptions.length, first().hasMoreSubscriptions], [100, false]);
});

test("a selection needs all of its fields to match", () => {
  const { open, list, first } = createRegistry();
  const { connection } = open("kafka", "10.0.0.1:1");
  connection.identify({ principal: "ann", credential: "password" }, "Till-3");
  connection.subscriptions.touch(queueSubscription({ topic: "orders", name: "mailer" }));
  open("grpc", "10.0.0.2:2");
  const found = (selection: ConnectionSelection) => list({ selection }).connections.map(({ protocol }) => protocol);
  const selections = [
    { id: first().id },
    { protocol: "kafka" },
    { user: "ann" },
    { clientId: "Till-3" },
    { topic: "orders" },
  ];
  for (const selection of [...selections, ...["tILL", "mail", "0.1:", "ann"].map((contains) => ({ contains }))]) {
    assert.deepEqual(found(selection), ["kafka"], JSON.stringify(selection));
  }
  for (const selection of [
    { user: "ann", protocol: "grpc" },
    { topic: "mailer" },
    { clientId: "Till" },
    { contains: "t.ll" },
    { contains: "([\\" },
  ])
    assert.deepEqual(found(selection), []);
});

test("pages by rate contain each connection once, the busiest first", () => {
  const { open, list } = createRegistry();
  const rates = Array.from({ length: 50 }, (_, at) => (at * 37) % 20);
  for (const rate of rates) open().traffic.bytesWritten = rate;
  const seen = new Map<string, number>();
  for (let page = list({ order: "bytesOut", countMax: 5 }); ;) {
    for (const { id, bytesOut } of page.connections) seen.set(id, bytesOut);
    assert.equal(page.total, 50);
    if (!page.hasMore) break;
    page = list({
      order: "bytesOut",
      countMax: 5,
      after: placeOf("bytesOut", page.connections.at(-1) ?? assert.fail("a page is not empty")),
    });
  }
  assert.deepEqual(
    [...seen.values()],
    rates.sort((a, b) => b - a),
  );
});

test("a connection is closed once, and never by an id from before a restart", async () => {
  const [before, after] = [createRegistry(1), createRegistry(2)];
  before.open();
  const { closes } = after.open();
  const { id } = after.first();
  await refusal("CONNECTION_NOT_FOUND", () => after.registry.close(before.first().id));
  assert.equal(after.registry.close(id).id, id);
  await refusal("CONNECTION_NOT_FOUND", () => after.registry.close(id));
  assert.deepEqual(
    closes.map(({ message }) => message),
    [`an administrator has closed this connection (${id})`],
  );
});

test("clients that share a connection keep their own records, and are connected until it ends", () => {
  const { book, registry, open } = createRegistry();
  const { connection } = open();
  const [producer, consumer] = ["producer", "consumer"].map((clientId) => {
    connection.identify(undefined, clientId);
    return connection.log;
  });
  consumer?.touch(queueSubscription({ topic: "orders", name: "mailer" }));
  producer?.wrote("orders", 1);
  connection.identify(undefined, "producer");
  const [[writer], [worker]] = [book.of("writer", "orders"), book.of("worker", "orders")];
  assert.deepEqual([writer?.party.name, worker?.party.name, worker?.isConnected], ["producer", "consumer", true]);
  registry.remove(connection);
  assert.equal(worker?.isConnected, false);
});
