import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter } from "../../../../src/base/filters/compile-filter.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { followLimits } from "../../../../src/server/routing/streams/follow/follow-limits.ts";
import { follow, followTopic } from "../../../../src/server/routing/streams/follow.ts";
import { RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";
import { batchOf, headerOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import type { FakeReplica } from "../../../support/fake-replica.ts";
import { collect, EARLIEST, ORDERS, offsetsOf, range, startBrokers, until } from "./follow-fixture.ts";

const LARGE = batchOf(["x".repeat(512 * KIB)]);
const LARGE_BYTES = LARGE.body.length;

/** All these batches share one body. */
function addLarge(replica: FakeReplica, count: number): void {
  for (let batch = 0; batch < count; batch++)
    replica.propose({ kind: EntryKind.records, batch: headerOf(LARGE), body: LARGE.body }, () => {});
  replica.commitAll();
}

test("a broker reads a partition once for all its readers", async (context) => {
  const { routing, call, replica, relay } = startBrokers(context);
  addLarge(replica, 2);
  const readers = range(0, 50).map(() => collect(follow(routing, ORDERS, EARLIEST, call)));
  await settle();
  addLarge(replica, 30);
  await until(() => readers.every(({ offsets }) => offsets.length >= 32));
  for (const { offsets } of readers) assert.deepEqual(offsets, range(0, 32));
  assert.deepEqual([relay.bytes, relay.openReads], [32 * LARGE_BYTES, 1]);
});

test("a stalled reader holds up no other, reads by itself later, and joins the feed again", async (context) => {
  const { routing, call, replica, relay } = startBrokers(context);
  const fast = collect(follow(routing, ORDERS, EARLIEST, call));
  const stalled = follow(routing, ORDERS, EARLIEST, call);
  addLarge(replica, 1);
  await stalled.next(MIB);
  assert.deepEqual(offsetsOf(await stalled.next(MIB)), [0]);

  addLarge(replica, 59);
  await until(() => fast.offsets.length === 60);
  assert.ok(routing.feeds.memory.bytes <= followLimits.windowBytes);

  const late = collect(stalled);
  await until(() => late.offsets.length >= 59);
  assert.deepEqual(late.offsets, range(1, 60));
  const before = relay.bytes;
  addLarge(replica, 4);
  await until(() => late.offsets.length === 63 && fast.offsets.length === 64);
  assert.deepEqual([relay.bytes - before, relay.openReads], [4 * LARGE_BYTES, 1]);
});

test("a feed keeps only the batches that one of its readers still needs", async (context) => {
  const { routing, call, replica, relay } = startBrokers(context);
  const fast = collect(follow(routing, ORDERS, EARLIEST, call));
  const slow = follow(routing, ORDERS, EARLIEST, call);
  addLarge(replica, 1);
  await slow.next(1);
  await slow.next(1);
  const heldBatches = (): number => Math.floor(routing.feeds.memory.bytes / LARGE_BYTES);

  addLarge(replica, 7);
  await until(() => fast.offsets.length === 8);
  assert.equal(heldBatches(), 8);

  const late = collect(slow);
  await until(() => late.offsets.length === 7);
  addLarge(replica, 1);
  await until(() => late.offsets.length === 8 && fast.offsets.length === 9);
  assert.ok(heldBatches() <= 1, `${heldBatches()} batches are held`);
  assert.equal(relay.bytes, 9 * LARGE_BYTES);
});

test("two feeds that have reached the end of a partition become one", async (context) => {
  const { routing, call, replica, relay, pass } = startBrokers(context);
  replica.add(["a"]);
  const first = collect(follow(routing, ORDERS, EARLIEST, call));
  await settle();
  await pass(followLimits.windowMs);
  const second = collect(follow(routing, ORDERS, EARLIEST, call));
  await settle();
  for (const value of ["b", "c"]) {
    replica.add([value]);
    await settle();
  }
  assert.deepEqual([first.offsets, second.offsets, relay.openReads], [[0, 1, 2], [0, 1, 2], 1]);
});

test("readers with different filters share a feed, and a selection that fills its result continues within the batch", async (context) => {
  const { routing, call, replica, relay } = startBrokers(context);
  const encoder = new RecordsEncoder();
  for (const key of ["a", "a", "b", "a", "b"]) encoder.append(key, "x", 0);
  const body = encoder.take();
  replica.propose({ kind: EntryKind.records, batch: headerOf(batchOf(["x"], { recordCount: 5 })), body }, () => {});
  const [a, b] = ["a", "b"].map((key) =>
    collect(follow(routing, { ...ORDERS, filter: compileFilter({ key }) }, EARLIEST, call), 1),
  );
  await settle();
  assert.deepEqual([a?.offsets, b?.offsets, relay.bytes], [[0, 1, 3], [2, 4], body.length]);
});

test("readers of committed and of uncommitted records do not share a feed", async (context) => {
  const { routing, call } = startBrokers(context);
  for (const uncommitted of [false, true]) collect(follow(routing, { ...ORDERS, uncommitted }, EARLIEST, call));
  await settle();
  assert.equal(routing.feeds.size, 2);
});

test("a feed reads only a little ahead of a reader that has stopped, and gives the memory back", async (context) => {
  const { routing, call, replica, relay, pass } = startBrokers(context);
  addLarge(replica, 100);
  const reader = follow(routing, ORDERS, EARLIEST, call);
  await reader.next(1);
  await reader.next(1);
  for (let second = 0; second < 30; second++) await pass(1_000);
  assert.ok(relay.bytes <= followLimits.readAheadBytes + 2 * LARGE_BYTES, `${relay.bytes} bytes were read`);
  assert.equal(routing.feeds.memory.bytes, 0);
  const seen = collect(reader);
  await until(() => seen.offsets.length >= 99);
  assert.deepEqual(seen.offsets, range(1, 100));
});

test("the memory is bounded for the whole broker, and a slow reader of a large backlog wastes few reads", async (context) => {
  const [partitions, batches] = [200, 4];
  const { routing, call, replicas, relay } = startBrokers(context, partitions);
  for (const replica of replicas) addLarge(replica, batches);
  const reader = await followTopic(routing, { topic: "orders", from: EARLIEST }, call);
  const offsets = replicas.map((): number[] => []);
  for (let records = 0; records < partitions * batches; await settle()) {
    const read = await reader.next(1);
    offsets[read.partition]?.push(...offsetsOf(read));
    records += read.batches.length;
    assert.ok(routing.feeds.memory.bytes <= followLimits.memoryBytes);
  }
  for (const each of offsets) assert.deepEqual(each, range(0, batches));
  const factor = relay.bytes / (partitions * batches * LARGE_BYTES);
  assert.ok(factor < 2, `each batch was read ${factor} times`);
});

test("stalled partitions hold up no other", async (context) => {
  const partitions = 2 * followLimits.fetches + 1;
  const { routing, call, replicas, relay, pass } = startBrokers(context, partitions);
  for (const replica of replicas) addLarge(replica, 20);
  const reader = await followTopic(routing, { topic: "orders", from: EARLIEST }, call);
  while ((await reader.next(1)).batches.length === 0);
  // The windows expire, so that each partition has to request its backlog.
  await pass(0);
  await pass(followLimits.windowMs);
  for (const partition of range(0, partitions - 1)) relay.stalled.add(partition);
  const seen = collect(reader);
  for (let step = 0; step < 30; step++) await pass(followLimits.fetchMs);
  assert.equal(seen.partitions.filter((partition) => partition === partitions - 1).length, 20);
});

test("closed readers leave no feed, read, timer or watcher behind", async (context) => {
  const { routing, call, replica, relay, clock, view, end } = startBrokers(context);
  const before = [clock.timers, view.watchers.size];
  replica.add(["a"]);
  const closed = follow(routing, ORDERS, EARLIEST, call);
  const readers = [collect(closed), collect(follow(routing, ORDERS, EARLIEST, call))];
  follow(routing, ORDERS, EARLIEST, call).close();
  await settle();
  closed.close();
  await settle();
  assert.equal(routing.feeds.size, 1);
  end();
  await settle();
  for (const { reason } of readers) assert.equal(reason, "CANCELLED");
  const { size, memory } = routing.feeds;
  assert.deepEqual([size, memory.bytes, memory.unreadBytes, relay.openReads], [0, 0, 0, 0]);
  // The timer that all deadlines of a broker share ends at its next tick.
  clock.advance(50);
  assert.deepEqual([clock.timers, view.watchers.size], before);
});
