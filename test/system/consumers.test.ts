import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Consumer, GroupDescription } from "../../src/client/index.ts";
import { startMemoryCluster } from "../support/memory-cluster.ts";
import { until as poll } from "../support/until.ts";
import { createTopic, NumberSender, ownersOf, ReceivedNumbers, untilStable } from "./group-workload.ts";

const { cluster, quire, until } = await startMemoryCluster();
after(() => cluster.stop());

test("a static member that returns gets its former partitions at once, and the other members keep theirs", async () => {
  const topic = await createTopic(quire, "static", 4);
  const stay = await topic.consume("static", () => {}, { instance: "stay" });
  const former = await topic.consume("static", () => {}, { instance: "restarted" });
  const fenced = assert.rejects(former.done, { reason: "MEMBER_FENCED" });
  const before = await untilStable(quire, "static", 2);
  const owned = (group: GroupDescription, { memberId }: Consumer): [string, string][] =>
    [...ownersOf(group)].filter(([, owner]) => owner.startsWith(memberId));
  const next = await topic.consume("static", () => {}, { instance: "restarted" });
  await fenced;
  const after = await untilStable(quire, "static", 2);
  assert.deepEqual(
    owned(after, next).map(([place]) => place),
    owned(before, former).map(([place]) => place),
  );
  assert.deepEqual(owned(after, stay), owned(before, stay));
  await Promise.all([stay.close(), next.close()]);
});

test("a subscription by pattern includes new topics and new partitions", async () => {
  const first = await createTopic(quire, "orders.eu", 1);
  const received: string[] = [];
  const consumer = await quire.consume<string>("pattern", { pattern: "orders.*" }, ({ value }, { topic }) =>
    received.push(`${topic} ${value}`),
  );
  await first.send("a");
  const second = await createTopic(quire, "orders.us", 1);
  await second.send("b");
  await first.update({ partitions: 3 });
  await first.send("c", { partition: 2 });
  await until("all three records are received", () => received.length === 3);
  assert.deepEqual(received.sort(), ["orders.eu a", "orders.eu c", "orders.us b"]);
  await first.delete();
  await second.send("d");
  await until("the consumer continues with the other topic", () => received.length === 4);
  await consumer.close();
});

test("a handler loses its partitions if it hangs for longer than the progress timeout", async () => {
  const topic = await createTopic(quire, "blocked", 1);
  await topic.send("1");
  let hangs = false;
  const hang = (): Promise<void> => {
    hangs = true;
    return new Promise(() => {});
  };
  const hanging = await topic.consume("blocked", hang, { progressTimeoutMs: 1_000 });
  const rejected = assert.rejects(hanging.done, { reason: "DEADLINE" });
  await until("the handler hangs", () => hangs);
  const other = new ReceivedNumbers();
  const next = await topic.consume("blocked", other.by("other"));
  await rejected;
  await until("another member gets the record", () => other.records.length > 0);
  await next.close();
});

test("members share partitions, return them when they leave, and continue at the committed offsets after all brokers have restarted", async () => {
  const topic = await createTopic(quire, "shared", 6);
  const received = new ReceivedNumbers();
  const numbers = new NumberSender(topic, 6);
  const one = await topic.consume("shared", received.by("one"));
  const alone = ownersOf(await untilStable(quire, "shared", 1));
  // If this member did not leave the group when it closes, its partitions would have no owner until after this test.
  const two = await topic.consume("shared", received.by("two"), {
    clientId: "the second",
    sessionTimeoutMs: 1_800_000,
  });
  const both = await untilStable(quire, "shared", 2);
  const kept = [...ownersOf(both)].filter(([place, owner]) => alone.get(place) === owner);
  assert.equal(kept.length, 3, "only the necessary partitions have a new owner");
  assert.deepEqual(
    both.memberList.map(({ partitions }) => partitions),
    [3, 3],
  );
  await two.close();
  await poll(() => one.assignment().length === 6);
  await numbers.stop();
  await until("all is received", () => received.missing(numbers.sent).length === 0);
  await one.close();
  const count = received.records.length;
  assert.equal(count, numbers.sent.length, "without a death, no record is repeated");
  for (const broker of [1, 2, 3]) cluster.restart(broker);
  await topic.send("1000000", { partition: 3 });
  const again = await topic.consume("shared", received.by("again"));
  await until("the new record is received", () => received.records.length > count);
  await cluster.clock.advance("1 second");
  await again.close();
  assert.deepEqual(
    received.records.slice(count).map(({ value }) => value),
    [1_000_000],
  );
});

test("the death of a coordinator delays no record and moves no partition", async (t) => {
  const { cluster, quire, until } = await startMemoryCluster({ brokers: 5 });
  t.after(() => cluster.stop());
  const topic = await createTopic(quire, "orders", 4);
  const received = new ReceivedNumbers();
  const consumers = [await topic.consume("g", received.by("one")), await topic.consume("g", received.by("two"))];
  const before = await untilStable(quire, "g", 2);
  // The coordinator should lead no partition, so that its death affects only the group.
  const coordinator = before.coordinator ?? 0;
  for (const { partition, leader, replicas } of await topic.partitions()) {
    if (leader === coordinator)
      await topic.transferLeader(partition, replicas.find((nodeId) => nodeId !== coordinator) ?? 0);
  }
  const numbers = new NumberSender(topic, 4);
  await poll(() => received.records.length > 50);
  cluster.kill(coordinator);
  await poll(async () => {
    const { coordinator: next } = await quire.groups().describe("g");
    return next !== undefined && next !== coordinator;
  });
  const after = await untilStable(quire, "g", 2);
  await numbers.stop();
  await until("all is received", () => received.missing(numbers.sent).length === 0);
  assert.deepEqual(ownersOf(after), ownersOf(before));
  assert.equal(received.records.length, numbers.sent.length);
  await Promise.all(consumers.map((consumer) => consumer.close()));
});
