import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter } from "../../../../src/base/filters/compile-filter.ts";
import { offset } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { followLimits } from "../../../../src/server/routing/streams/follow/follow-limits.ts";
import { follow, followTopic } from "../../../../src/server/routing/streams/follow.ts";
import { settle } from "../../../support/fake-clock.ts";
import { collect, EARLIEST, ORDERS, offsetsOf, range, startBrokers, until } from "./follow-fixture.ts";

const READ_ORDERS = { operation: "read", resource: "topic", name: "orders" } as const;
const at = (position: number) => ({ kind: "offset", offset: offset(position) }) as const;

test("the first result tells the start, and a read may begin within a batch", async (context) => {
  const { routing, call, replica } = startBrokers(context);
  replica.add(["a", "b", "c"]);
  const reader = follow(routing, ORDERS, at(1), call);
  const { batches, nextOffset } = await reader.next(MIB);
  assert.deepEqual([batches, nextOffset], [[], 1]);
  assert.deepEqual(offsetsOf(await reader.next(MIB)), [1, 2]);
});

test("a reader continues at the next offset when the leadership moves to another broker, to its own, and away again", async (context) => {
  const { routing, call, replica, lead } = startBrokers(context);
  replica.add(["a"]);
  const seen = collect(follow(routing, ORDERS, EARLIEST, call));
  let records = 1;
  for (const nodeId of [3, 1, 2] as const) {
    await until(() => seen.offsets.length >= records);
    records += 2;
    lead(nodeId, 0, new Array(records).fill("x"));
  }
  await until(() => seen.offsets.length >= records);
  assert.deepEqual(seen.offsets, range(0, records));
});

test("latest is looked up once, so records that are written during a failover arrive", async (context) => {
  const { routing, call, replica, lead, view, pass } = startBrokers(context);
  replica.add(["old"]);
  const seen = collect(follow(routing, ORDERS, { kind: "latest" }, call));
  await settle();
  view.setAlive(2, false);
  await pass(5_000);
  lead(3, 0, ["old", "new"]);
  await pass(1_000);
  assert.deepEqual(seen.offsets, [1]);
});

test("a leader that is not ready, or does not know the topic yet, is asked again", async (context) => {
  const { routing, call, replica, brokers, pass } = startBrokers(context);
  const topic = brokers[2].view.topic("orders");
  replica.add(["a"]);
  replica.serving = false;
  const seen = collect(follow(routing, ORDERS, EARLIEST, call));
  await settle();
  brokers[2].view.removeTopic("orders");
  await pass(1_000);
  brokers[2].view.addTopic("orders", 1, topic);
  replica.serving = true;
  await pass(1_000);
  assert.deepEqual([seen.offsets, seen.reason], [[0], undefined]);
});

test("neither the records nor the errors of another topic with the same name reach a reader", async (context) => {
  const { routing, call, brokers, view, pass } = startBrokers(context);
  brokers[2].view.addTopic("orders", 1, { topicId: "created again" });
  brokers[2].lead("orders", 0).add(["of the new topic"]);
  const readers = [at(0), at(7)].map((from) => collect(follow(routing, ORDERS, from, call)));
  await pass(1_000);
  await pass(1_000);
  for (const seen of readers) assert.deepEqual([seen.offsets, seen.reason], [[], undefined]);

  view.addTopic("orders", 1, { topicId: "created again" });
  await settle();
  for (const seen of readers) assert.deepEqual([seen.offsets, seen.reason], [[], "TOPIC_NOT_FOUND"]);
  await assert.rejects(followTopic(routing, { topic: "orders", topicId: "id-of-orders", from: EARLIEST }, call), {
    message: /created again/,
  });
});

test("a trimmed offset is out of range, even while a feed still has its records", async (context) => {
  const { routing, call, replica } = startBrokers(context);
  replica.add(["a"]);
  replica.add(["b"]);
  const first = collect(follow(routing, ORDERS, EARLIEST, call));
  await until(() => first.offsets.length === 2);
  replica.drop(1);
  const late = collect(follow(routing, ORDERS, at(0), call));
  await settle();
  assert.deepEqual([late.offsets, late.reason, first.reason], [[], "OFFSET_OUT_OF_RANGE", undefined]);
});

test("a reader that retention overtakes fails instead of skipping records", async (context) => {
  const { routing, call, replica } = startBrokers(context);
  replica.add(["a"]);
  replica.add(["b"]);
  const reader = follow(routing, ORDERS, EARLIEST, call);
  await reader.next(MIB);
  replica.drop(1);
  const seen = collect(reader);
  await settle();
  assert.deepEqual([seen.offsets, seen.reason], [[], "OFFSET_OUT_OF_RANGE"]);
});

test("an internal topic cannot be followed", async (context) => {
  const { routing, call, view } = startBrokers(context);
  view.addTopic("$internal");
  await assert.rejects(followTopic(routing, { topic: "$internal", from: EARLIEST }, call), { reason: "INVALID_NAME" });
});

test("a reader needs the permission to read, and ends when it is withdrawn", async (context) => {
  const { routing, call, replica, deny, audited } = startBrokers(context);
  const seen = collect(follow(routing, ORDERS, EARLIEST, call));
  await settle();
  deny(READ_ORDERS);
  replica.add(["secret"]);
  await settle();
  assert.deepEqual([seen.offsets, seen.reason, audited.length], [[], "PERMISSION_DENIED", 1]);
  await assert.rejects(follow(routing, ORDERS, EARLIEST, call).next(MIB), { reason: "PERMISSION_DENIED" });
});

test("a user without the permission does not learn whether a topic exists", async (context) => {
  const { routing, call, deny } = startBrokers(context);
  deny({ ...READ_ORDERS, name: "missing" });
  await assert.rejects(followTopic(routing, { topic: "missing", from: EARLIEST }, call), {
    reason: "PERMISSION_DENIED",
  });
});

test("a quota paces a reader", async (context) => {
  const { routing, call, replica, setQuota, pass } = startBrokers(context);
  setQuota({ recordsOutPerSecond: 10 });
  for (let batch = 0; batch < 20; batch++) replica.add(new Array(5).fill("x"));
  const seen = collect(follow(routing, ORDERS, EARLIEST, call));
  for (let step = 0; step < 20; step++) await pass(100);
  assert.ok(seen.offsets.length >= 15 && seen.offsets.length <= 50, `${seen.offsets.length} records in 2 s`);
  for (let step = 0; step < 100; step++) await pass(100);
  assert.deepEqual(seen.offsets, range(0, 100));
});

test("a missing topic or partition is refused", async (context) => {
  const { routing, call } = startBrokers(context);
  await assert.rejects(follow(routing, { ...ORDERS, topic: "other" }, EARLIEST, call).next(MIB), {
    reason: "TOPIC_NOT_FOUND",
  });
  await assert.rejects(follow(routing, { ...ORDERS, partition: 1 }, EARLIEST, call).next(MIB), {
    reason: "PARTITION_NOT_FOUND",
  });
});

test("a reader waits for a leader for ever, unless its broker has lost the controller too", async (context) => {
  const { routing, call, view, pass } = startBrokers(context);
  const seen = collect(follow(routing, ORDERS, EARLIEST, call));
  await settle();
  view.setAlive(2, false);
  await pass(10 * followLimits.cutOffMs);
  assert.equal(seen.reason, undefined);
  view.controller = undefined;
  await pass(followLimits.retryDelayMsMax);
  assert.equal(seen.reason, "LEADER_UNKNOWN");
});

test("partitions take turns", async (context) => {
  const { routing, call, replicas } = startBrokers(context, 2);
  for (const replica of replicas) for (let batch = 0; batch < 4; batch++) replica.add(["x"]);
  // Stalled readers keep all batches in the windows.
  for (const partition of [0, 1]) {
    const stalled = follow(routing, { ...ORDERS, partition }, EARLIEST, call);
    await stalled.next(1);
    await stalled.next(MIB);
  }
  const early = collect(await followTopic(routing, { topic: "orders", from: EARLIEST }, call));
  await until(() => early.offsets.length === 8);
  const reader = await followTopic(routing, { topic: "orders", from: EARLIEST }, call);
  await reader.starts(1_000);
  const seen = collect(reader, 1);
  await settle();
  assert.deepEqual(seen.partitions, [0, 1, 0, 1, 0, 1, 0, 1]);
});

test("a partition that is added later is read from its beginning, unless the partitions were named", async (context) => {
  const { routing, call, brokers, view, lead, pass } = startBrokers(context);
  const from = { kind: "latest" } as const;
  const all = collect(await followTopic(routing, { topic: "orders", from }, call));
  const named = collect(await followTopic(routing, { topic: "orders", partitions: [0], from }, call));
  for (const each of [brokers[2].view, view]) each.addTopic("orders", 2);
  lead(2, 1).add(["first"]);
  await pass(1_000);
  assert.deepEqual([all.partitions, all.offsets, named.offsets], [[1], [0], []]);
});

test("a child is read after the fence of its parent, also through a filter that takes a batch in parts", async (context) => {
  const { routing, call, view, replicas, pass } = startBrokers(context, 2);
  const { assignments } = view.topic("orders") ?? assert.fail();
  const grow = (fence: number | null) =>
    view.addTopic("orders", 2, { assignments, growths: [{ from: 1, to: 2, fences: [fence] }] });
  grow(null);
  replicas[1]?.add(["child"]);
  const all = collect(
    await followTopic(routing, { topic: "orders", from: EARLIEST, filter: compileFilter({}) }, call),
    1,
  );
  const alone = collect(await followTopic(routing, { topic: "orders", partitions: [1], from: EARLIEST }, call));
  await pass(1_000);
  grow(3);
  await pass(1_000);
  assert.deepEqual([all.partitions, alone.partitions], [[], [1]]);

  replicas[0]?.add(["a", "b", "c"].map((value) => value.repeat(MIB / 32)));
  await until(() => all.partitions.length === 4);
  assert.deepEqual(all.partitions, [0, 0, 0, 1]);
});

test("a reader that waits for the offset of a fence continues when it is recorded", async (context) => {
  const { routing, call, view, replicas, pass } = startBrokers(context, 2);
  const { assignments } = view.topic("orders") ?? assert.fail();
  for (const replica of replicas) replica.add(["a"]);
  view.addTopic("orders", 2, { assignments, growths: [{ from: 1, to: 2, fences: [null] }] });
  const seen = collect(await followTopic(routing, { topic: "orders", from: EARLIEST }, call));
  await pass(1_000);
  assert.deepEqual(seen.partitions, [0]);
  view.addTopic("orders", 2, { assignments, growths: [{ from: 1, to: 2, fences: [1] }] });
  await until(() => seen.partitions.length === 2);
});

test("the starts do not wait long for a partition without a leader", async (context) => {
  const { routing, call, view, replicas, pass } = startBrokers(context, 2);
  replicas[1]?.add(["a"]);
  view.setLeader(ORDERS, 0, 0);
  const starts = (await followTopic(routing, { topic: "orders", from: { kind: "latest" } }, call)).starts(2_000);
  await settle();
  await pass(2_000);
  assert.deepEqual(Object.fromEntries(await starts), { 0: undefined, 1: 1 });
});
