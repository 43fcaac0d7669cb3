/** Backups and restores of AMQP's objects, between clusters with simulated time. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Quire } from "../../../../src/client/index.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { pack } from "../../../../src/protocols/amqp/model/packed.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { planAmqp } from "../../../../src/protocols/amqp/tools/backup/restore-amqp.ts";
import { startTestCluster } from "../../../../src/testing/index.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { planRestore, type RestoreChoices } from "../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { SHOP } from "../support/amqp-definitions.ts";

const { signal } = new AbortController();
const NOW_MS = Date.UTC(2030, 0);
const ORDERS = "amqp.shop.orders";

async function start(t: TestContext, now: number) {
  const cluster = await startTestCluster({ seed: 1, brokers: 1, now });
  t.after(() => cluster.stop());
  return { clock: cluster.clock, quire: await cluster.connect() };
}

async function setUp(t: TestContext, given?: Awaited<ReturnType<typeof start>>) {
  const source = given ?? (await start(t, NOW_MS));
  const store = new MemoryStore();
  const destination = new Destination(store);
  const backUp = async () =>
    (await createBackup(source.quire, destination, { topics: [], full: false, stateKinds, signal })).manifest;
  const restore = async (quire: Quire, given: Partial<RestoreChoices> = {}, timeMs = Number.POSITIVE_INFINITY) => {
    const choices = {
      topics: [],
      renames: new Map(),
      stateKinds,
      replicasMax: 1,
      groups: true,
      access: false,
      ...given,
    };
    await runRestore(
      quire,
      destination,
      await planRestore(quire, destination, await pointAt(destination, timeMs), choices),
      { signal },
    );
  };
  return { source, backUp, restore };
}

const waitingIn = async (quire: Quire, topic: string): Promise<number> =>
  (await quire.topic(topic).queue("amqp").describe()).waiting;

/** The TTLs of a queue contain the time of the request. */
async function objectsOf(quire: Quire) {
  const objects = await quire.amqp().storedObjects({});
  return {
    ...objects,
    queue: objects.queue.map(({ ttls, ...queue }) => ({ ...queue, ttls: ttls.map(({ ttlMs }) => ttlMs) })),
  };
}

const setTtl = (quire: Quire, ttlMs: number): Promise<void> =>
  quire.amqp().declare("policy", { name: "p", pattern: "q", definition: { "message-ttl": ttlMs } });

test("a restore brings back the objects and the unfinished messages, and expired ones reach their dead-letter queue", async (t) => {
  const { source, backUp, restore } = await setUp(t);
  await backUp();
  await source.quire.amqp().importDefinitions(SHOP);
  const ofClients = [{ name: "amq.gen-a" }, { name: "auto", auto_delete: true }].map((queue) => ({
    ...queue,
    vhost: "/",
  }));
  await source.quire.amqp().importDefinitions({ queues: ofClients });
  for (const name of ["/", "shop"]) await source.quire.amqp().declare("vhost", { name, defaultQueueType: "quorum" });
  await source.quire.amqp().declare("vhost", { name: "shop", description: "Sales", maxQueues: 1 });
  const exact = {
    vhost: "shop",
    source: "amq.match",
    destination: "log",
    destinationType: "queue",
    routingKey: "",
  } as const;
  await source.quire
    .amqp()
    .declareExactly(
      { kind: "binding", spec: { ...exact, arguments: [["id", { type: "x", value: Buffer.of(255) }]] } },
      undefined,
      {},
    );
  await source.quire.topic(ORDERS).send("finished");
  await source.quire.amqp().purge({ vhost: "shop", name: "orders" });
  await source.quire.topic(ORDERS).send("unfinished");
  await backUp();

  const { quire, clock } = await start(t, NOW_MS + 3_600_000);
  for (const _ of ["once", "again"]) await restore(quire);
  assert.deepEqual(await objectsOf(quire), await objectsOf(source.quire));
  await clock.advance("2 minutes");
  assert.deepEqual([await waitingIn(quire, ORDERS), await waitingIn(quire, "amqp.shop.graveyard")], [0, 1]);
  await quire.amqp().delete("exchange", { vhost: "shop", name: "events" });
  await restore(quire);
  assert.equal((await quire.amqp().list("exchange", { contains: "events" })).length, 0);
});

test("the refusals of a restore name the queue that owns a topic", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 3, now: NOW_MS });
  t.after(() => cluster.stop());
  const { source, backUp, restore } = await setUp(t, { clock: cluster.clock, quire: await cluster.connect() });
  const topic = "amqp._2F.to_20pay";
  await source.quire.amqp().declare("queue", { name: "to pay" });
  await source.quire.topic(topic).send(1);
  await backUp();
  await assert.rejects(restore(source.quire), { message: /^AMQP queue 'to pay' exists and has records; / });

  const { quire } = await start(t, NOW_MS);
  await assert.rejects(restore(quire, { replicasMax: 3 }), { message: /^AMQP queue 'to pay' has 3 replicas, / });
  const renames = new Map([[topic, "plain"]]);
  await assert.rejects(restore(quire, { replicasMax: 3, renames }), { message: /^topic plain has 3 replicas, / });
  await quire.topic(topic).create({ partitions: 2 });
  await assert.rejects(restore(quire), { message: /, which AMQP queue 'to pay' needs, exists and has 2 partitions/ });
});

test("a restore of one topic adds only what its queue needs, and never mixes with a queue in use", async (t) => {
  const { source, backUp, restore } = await setUp(t);
  await source.quire.amqp().importDefinitions(SHOP);
  await source.quire.topic(ORDERS).send("unfinished");
  await backUp();

  const { quire, clock } = await start(t, NOW_MS);
  await quire.amqp().importDefinitions({ vhosts: SHOP.vhosts, queues: SHOP.queues.slice(0, 1) });
  await assert.rejects(restore(quire), {
    reason: "TOPIC_ALREADY_EXISTS",
    message: /^AMQP queue 'graveyard' in vhost 'shop' exists and may be in use; .* --rename amqp\.shop\.graveyard=NAME/,
  });
  await restore(quire, { topics: [ORDERS] });
  assert.deepEqual(await quire.amqp().list("vhost", { vhost: "shop" }), [
    { name: "shop", policies: 0, exchanges: 1, queues: 2, bindings: 1 },
  ]);
  await restore(quire, { topics: [ORDERS], renames: new Map([[ORDERS, "beside"]]), groups: false });
  await clock.advance("5 minutes");
  // Its dead-letter exchange is missing.
  assert.equal(await waitingIn(quire, ORDERS), 1);
  assert.deepEqual(
    [(await quire.topic("beside").describe()).amqpQueue, (await quire.topic("beside").offsets("earliest")).get(0)],
    [undefined, 0],
  );
});

test("a queue that is restored without the policy for its dead letters lets no message expire", async (t) => {
  const { source, backUp, restore } = await setUp(t);
  await source.quire
    .amqp()
    .declare("policy", { name: "p", pattern: "q", definition: { "dead-letter-exchange": "amq.fanout" } });
  await source.quire.amqp().declare("queue", { name: "q", arguments: { "x-message-ttl": 60_000 } });
  await source.quire.topic("q").send("delayed");
  await backUp();
  const { quire, clock } = await start(t, NOW_MS);
  await restore(quire, { topics: ["q"] });
  await clock.advance("2 minutes");
  assert.equal(await waitingIn(quire, "q"), 1);
});

test("a queue that was declared between two backups is restored with its bindings", async (t) => {
  const { source, backUp, restore } = await setUp(t);
  await source.quire.amqp().declare("exchange", { name: "early" });
  await backUp();
  await source.clock.advance("1 second");
  await source.quire.amqp().importDefinitions(SHOP);
  await source.clock.advance("1 second");
  const timeMs = source.clock.now();
  await source.clock.advance("1 second");
  await backUp();
  const { quire } = await start(t, NOW_MS);
  await restore(quire, {}, timeMs);
  assert.deepEqual(await quire.amqp().list("vhost", { vhost: "shop" }), [
    { name: "shop", policies: 0, exchanges: 2, queues: 3, bindings: 2 },
  ]);
});

test("each restored message keeps the TTL with which it arrived, also through a second backup", async (t) => {
  const first = await setUp(t);
  const { quire, clock } = first.source;
  await quire.amqp().declare("queue", { name: "q" });
  for (const nextTtlMs of [600_000, 60_000, 120_000]) {
    await quire.topic("q").send("plain");
    await quire.topic("q").send("marked", { priority: 1 });
    await clock.advance("1 second");
    await setTtl(quire, nextTtlMs);
    await clock.advance("1 second");
  }
  await first.backUp();
  const second = await setUp(t, await start(t, NOW_MS + 3_600_000));
  await first.restore(second.source.quire);
  await second.source.quire.topic("q").send("with the present TTL");
  await second.backUp();
  const third = await start(t, NOW_MS + 7_200_000);
  await second.restore(third.quire);

  for (const target of [second.source, third]) {
    const waiting = [];
    for (const time of ["30 seconds", "1 minute", "1 minute", "10 minutes"] as const) {
      await target.clock.advance(time);
      waiting.push(await waitingIn(target.quire, "q"));
    }
    assert.deepEqual(waiting, [7, 5, 4, 2]);
  }
});

test("a restore to a time between two backups keeps the longer TTL that was set after the first", async (t) => {
  const { source, backUp, restore } = await setUp(t);
  await setTtl(source.quire, 60_000);
  await source.quire.amqp().declare("queue", { name: "q" });
  await source.quire.topic("q").send("short");
  await backUp();
  await source.clock.advance("1 second");
  await setTtl(source.quire, 600_000);
  await source.clock.advance("1 second");
  await source.quire.topic("q").send("long");
  await source.clock.advance("1 second");
  const timeMs = source.clock.now();
  await source.clock.advance("1 second");
  await backUp();
  const { quire, clock } = await start(t, NOW_MS + 3_600_000);
  await restore(quire, {}, timeMs);
  await clock.advance("2 minutes");
  assert.equal(await waitingIn(quire, "q"), 1);
});

test("a policy spares the messages of a mirrored group that becomes a queue", async (t) => {
  const { quire, clock } = await start(t, NOW_MS);
  await setTtl(quire, 60_000);
  await quire.topic("q").create({ partitions: 1 });
  await quire.topic("q").queue("amqp").create();
  await quire.topic("q").send("copied");
  await quire.amqp().declare("queue", { name: "q", attach: { topic: "q", group: "amqp", ownsTopic: true } });
  await clock.advance("1 second");
  await quire.topic("q").send("new");
  await clock.advance("2 minutes");
  assert.equal(await waitingIn(quire, "q"), 1);
});

test("a policy from below feature level 10 keeps its quorum queue, although it has a key for classic ones", async (t) => {
  const { quire } = await start(t, NOW_MS);
  const definition = { "ha-mode": "all", "dead-letter-exchange": "amq.fanout", unknown: 1 };
  const policy = { vhost: "/", name: "p", pattern: "q", applyTo: "all", priority: 0, definition } as const;
  const queue = {
    ...pack({ vhost: "/", name: "q", durable: true, arguments: tableOfJson({ "x-queue-type": "quorum" }) }),
    topic: "q",
    ownsTopic: true,
    policy: "p",
    bindings: [],
  } as const;
  const plan = await planAmqp(quire, { vhosts: ["/"], policies: [policy], exchanges: [], bindings: [] }, [queue], true);
  assert.deepEqual(plan.policies[0]?.definition, { "dead-letter-exchange": "amq.fanout", unknown: 1 });
});

test("a restore keeps a consistent-hash exchange and its weights", async (t) => {
  const { source, backUp, restore } = await setUp(t);
  const [vhost, names] = ["/", ["a", "b"]];
  await source.quire.amqp().importDefinitions({
    exchanges: [{ vhost, name: "h", type: "x-consistent-hash" }],
    queues: names.map((name) => ({ vhost, name })),
    bindings: names.map((destination) => ({ vhost, source: "h", destination, routing_key: "1" })),
  });
  await backUp();
  const { quire } = await start(t, NOW_MS + 1_000);
  await restore(quire);
  assert.deepEqual(await objectsOf(quire), await objectsOf(source.quire));
});
