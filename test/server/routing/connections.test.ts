import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import type { ConnectionQuery } from "../../../src/base/connections/connection-query.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import type { ConnectionDescription, ListConnectionsOptions } from "../../../src/client/index.ts";
import { ConnectionRegistry } from "../../../src/server/listener/connections/connection-registry.ts";
import { type ConnectionRouting, closeConnection, listConnections } from "../../../src/server/routing/connections.ts";
import { hostOf } from "../../../src/testing/broker-configs.ts";
import { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { startTestCluster } from "../../../src/testing/start-test-cluster.ts";
import { openBidi, openServerStream } from "../../../src/wire/call.ts";
import { fetchService, queueService } from "../../../src/wire/services.ts";
import type { Dial } from "../../../src/wire/transport.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { refusal } from "../../support/refusals.ts";

async function startCluster(t: TestContext) {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const admin = await cluster.connect({ clientId: "admin" });
  await admin.topic("orders").create({ partitions: 3 });
  const list = async (options?: ListConnectionsOptions) => (await admin.connections().list(options)).items;
  return { cluster, admin, list };
}

const subscriptionsOf = (connections: readonly ConnectionDescription[]): string[] =>
  [
    ...new Set(
      connections.flatMap(({ subscriptions }) =>
        subscriptions.map(({ kind, topic, group }) => `${kind} ${topic}/${group}`),
      ),
    ),
  ].sort();

test("one broker lists the clients of all brokers in pages, with their subscriptions, and no broker", async (t) => {
  const { cluster, admin, list } = await startCluster(t);
  const shop = await cluster.connect({ clientId: "shop" });
  const consumer = await shop.topic("orders").consume("billing", () => {});
  await shop.topic("orders").work("mailer", () => {});
  await cluster.clock.advance("1 second");

  const all = await list();
  for (const { address } of all) assert.match(address, /^client/);
  assert.deepEqual([...new Set((await list({ topic: "orders" })).map(({ nodeId }) => nodeId))].sort(), [1, 2, 3]);
  assert.deepEqual(subscriptionsOf(all), ["group /billing", "queue orders/mailer", "topic orders/"]);
  assert.ok(all.every(({ id, nodeId, protocol }) => id.startsWith(`${nodeId}-`) && protocol === "grpc"));
  assert.ok((await list({ nodeId: 2 })).every(({ nodeId }) => nodeId === 2));

  const paged: string[] = [];
  let after: string | undefined;
  do {
    const page = await admin.connections().list({ pageSize: 2, after });
    paged.push(...page.items.map(({ id }) => id));
    after = page.next;
  } while (after !== undefined);
  assert.deepEqual(
    paged,
    all.map(({ id }) => id),
  );

  await consumer.close();
  await cluster.clock.advance("1 second");
  assert.deepEqual(subscriptionsOf(await list()), ["queue orders/mailer"]);
  await shop.close();
  await cluster.clock.advance("2 seconds");
  assert.deepEqual(await list({ clientId: "shop" }), []);
});

test("subscriptions that a broker relays are listed with the client's connection, until they end", async (t) => {
  const { cluster, admin, list } = await startCluster(t);
  await admin.topic("mails").create({ partitions: 1 });
  // The next client reaches only broker 2, which passes its streams on to the leaders and coordinators.
  const { portsOf } = SimNetwork.prototype;
  const redirected = t.mock.method(SimNetwork.prototype, "portsOf", function (this: SimNetwork, process: SimProcess) {
    const ports = portsOf.call(this, process);
    const dial: Dial = (_address, options) => ports.dial(`${hostOf(2)}:9701`, options);
    return { ...ports, dial };
  });
  const orders = (await cluster.connect({ clientId: "shop", direct: false })).topic("orders");
  const readers = await Promise.all([
    ...["a", "b", "c"].map((group) => orders.consume(group, () => {})),
    orders.work("mailer", () => {}),
  ]);
  const channel = redirected.mock.calls[0]?.result?.dial("", {}) ?? assert.fail("the client has ports");
  const follow = openServerStream(channel, fetchService.Follow, { topic: "mails" });
  const jobs = openBidi(channel, queueService.StreamJobs);
  jobs.write({ open: { topic: "mails", group: "sender" }, maxJobs: 1 });
  for (const stream of [follow, jobs]) stream.on("data", () => {}).on("error", () => {});
  await cluster.clock.advance("2 seconds");
  assert.deepEqual(subscriptionsOf(await list({ topic: "mails" })), ["queue mails/sender", "topic mails/"]);
  assert.deepEqual(subscriptionsOf(await list({ clientId: "shop" })), [
    "group /a",
    "group /b",
    "group /c",
    "queue orders/mailer",
    "topic orders/",
  ]);
  const toEachLeader = (await list({ topic: "orders", nodeId: 2 })).map(({ subscriptions }) => subscriptions.length);
  assert.deepEqual(toEachLeader, [2, 2, 2]);

  for (const stream of [follow, jobs]) stream.cancel();
  for (const reader of readers) await reader.close();
  await cluster.clock.advance("2 seconds");
  assert.deepEqual(subscriptionsOf(await list()), []);
});

test("clients whose connections are closed connect again, and neither lose nor repeat a record", async (t) => {
  const { cluster, admin, list } = await startCluster(t);
  const orders = (await cluster.connect({ clientId: "shop" })).topic<number>("orders");
  const received: number[] = [];
  await orders.consume("billing", ({ value }) => void received.push(value));
  for (let order = 0; order < 3; order++) {
    const open = await list({ clientId: "shop" });
    await Promise.all([orders.send(order, { partition: 0 }), ...open.map(({ id }) => admin.connections().close(id))]);
    await cluster.clock.advance("3 seconds");
    const ids = new Set((await list()).map(({ id }) => id));
    assert.ok(open.length > 0 && open.every(({ id }) => !ids.has(id)));
  }
  assert.deepEqual(received, [0, 1, 2]);
});

test("an administrator can close its own connection, and learns why another one cannot be closed", async (t) => {
  const { cluster, admin, list } = await startCluster(t);
  for (const { id } of await list()) await admin.connections().close(id);
  await refusal("INVALID_FIELD", () => admin.connections().close("17"));
  for (const id of ["1-000000-1", "2-000000-1", "9-000000-1"])
    await refusal("CONNECTION_NOT_FOUND", () => admin.connections().close(id));
  await refusal("BROKER_NOT_FOUND", () => list({ nodeId: 9 }));
  const { next } = await admin.connections().list({ pageSize: 1 });
  if (next !== undefined) await refusal("INVALID_PAGE_TOKEN", () => list({ after: next, order: "traffic" }));

  cluster.kill(3);
  await cluster.clock.advance("3 seconds");
  assert.deepEqual((await admin.connections().list()).unreportedBrokers, [3]);
  assert.match(
    (await refusal("NOT_READY", () => admin.connections().close("3-000000-1", { timeoutMs: 100 }))).message,
    /broker 3, which is down/,
  );
});

/**
 * Brokers with three connections each. Broker 2 returns one connection at a time, like a broker whose answer is full.
 */
function fakeRouting(): ConnectionRouting {
  const clock = new FakeClock();
  const [own, other] = [1, 2].map(
    (nodeId) =>
      new ConnectionRegistry({
        lane: immediateLane,
        scheduler: new Scheduler(clock),
        nodeId,
        clock,
        random: new RandomStream(nodeId, "run"),
      }),
  );
  for (const address of ["a", "b", "c", "d", "e", "f"]) {
    const accepted = {
      protocol: "grpc",
      address,
      isEncrypted: false,
      traffic: { bytesRead: 0, bytesWritten: 0 },
      close() {},
    };
    ("ace".includes(address) ? own : other)?.add(accepted);
    clock.advance(1);
  }
  const view = {
    self: 1,
    ready: true,
    brokers: () => [1, 2].map((nodeId) => ({ nodeId })),
  };
  const broker = () => ({ listConnections: async (query: ConnectionQuery) => other?.list({ ...query, countMax: 1 }) });
  return { view, forwarder: { broker }, connections: own } as unknown as ConnectionRouting;
}

test("a page skips no connection of a broker with a short answer", async () => {
  const context = ownCall(() => 1_000);
  const page = await listConnections(
    fakeRouting(),
    { selection: {}, order: "age", after: undefined, countMax: 10 },
    context,
  );
  assert.deepEqual(
    { ...page, connections: page.connections.map(({ address }) => address) },
    { connections: ["a", "b"], hasMore: true, total: 6, unreportedBrokers: [] },
  );
  await refusal("CONNECTION_NOT_FOUND", () => closeConnection(fakeRouting(), "3-000000-1", context));
});
