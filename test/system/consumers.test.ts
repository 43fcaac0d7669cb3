import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Consumer, GroupDescription } from "../../src/client/index.js";
import { type ConsumerAction, type ConsumerFault, checkDeliveries } from "../faults/kill-loops/check-deliveries.js";
import { ConsumerProcess } from "../faults/kill-loops/consumer-process.js";
import { nowMs } from "../faults/kill-loops/member-process.js";
import { createTopic, NumberSender, ownersOf, ReceivedNumbers, untilStable } from "./group-workload.js";
import { TestCluster, until } from "./test-cluster.js";

/** Shared by the tests that leave all brokers running. Each test has its own topic and group. */
let cluster: TestCluster;
before(async () => {
  cluster = await TestCluster.start();
});
after(() => cluster[Symbol.asyncDispose]());

test("a static member that returns gets its former partitions at once, and the other members keep theirs", async () => {
  const quire = await cluster.connect();
  const topic = await createTopic(quire, "static", 4);
  const stay = await topic.consume("static", () => {}, { instance: "stay" });
  const former = await topic.consume("static", () => {}, { instance: "restarted" });
  const fenced = assert.rejects(former.done, { reason: "MEMBER_FENCED" });
  const before = await untilStable(quire, "static", 2);
  const owned = (group: GroupDescription, { memberId }: Consumer): [string, string][] => [...ownersOf(group)].filter(([, owner]) => owner.startsWith(memberId));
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
  const quire = await cluster.connect();
  const first = await createTopic(quire, "orders.eu", 1);
  const received: string[] = [];
  const consumer = await quire.consume<string>("pattern", { pattern: "orders.*" }, ({ value }, { topic }) => received.push(`${topic} ${value}`));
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

test("a handler may block the event loop for longer than the session timeout, but loses its partitions if it hangs for longer than the progress timeout", async () => {
  const quire = await cluster.connect();
  const topic = await createTopic(quire, "blocked", 1);
  await topic.send("1");
  let done = 0;
  const block = (ms: number): void => {
    const end = performance.now() + ms;
    while (performance.now() < end);
  };
  const blocking = (): void => {
    if (++done === 1) block(4_000);
  };
  const consumer = await topic.consume("blocked", blocking, { sessionTimeoutMs: 1_500 });
  await until("the first record is processed", () => done > 0);
  const before = ownersOf(await untilStable(quire, "blocked", 1));
  await topic.send("2");
  await until("the second record is committed", async () => (await quire.groups().describe("blocked")).partitions[0]?.committed === 2);
  assert.deepEqual(ownersOf(await quire.groups().describe("blocked")), before);
  assert.equal(done, 2, "no record was repeated");
  await consumer.close();
  await topic.send("3");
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
  const quire = await cluster.connect();
  const topic = await createTopic(quire, "shared", 6);
  const received = new ReceivedNumbers();
  const numbers = new NumberSender(topic, 6);
  const one = await topic.consume("shared", received.by("one"));
  const alone = ownersOf(await untilStable(quire, "shared", 1));
  // If this member did not leave the group when it closes, its partitions would have no owner until after this test.
  const two = await topic.consume("shared", received.by("two"), { clientId: "the second", sessionTimeoutMs: 1_800_000 });
  const both = await untilStable(quire, "shared", 2);
  const kept = [...ownersOf(both)].filter(([place, owner]) => alone.get(place) === owner);
  assert.equal(kept.length, 3, "only the necessary partitions have a new owner");
  assert.deepEqual(
    both.memberList.map(({ partitions }) => partitions),
    [3, 3],
  );
  await two.close();
  await until("the first member has all partitions again", () => one.assignment().length === 6);
  await numbers.stop();
  await until("all is received", () => received.missing(numbers.sent).length === 0);
  await one.close();
  const count = received.records.length;
  assert.equal(count, numbers.sent.length, "without a death, no record is repeated");
  for (const broker of cluster.brokers) broker.signal("SIGTERM");
  await Promise.all(cluster.brokers.map((broker) => broker.gone()));
  await Promise.all(cluster.brokers.map((broker) => broker.start()));
  await topic.send("1000000", { partition: 3 });
  const again = await topic.consume("shared", received.by("again"));
  await until("the new record is received", () => received.records.length > count);
  await sleep(200);
  await again.close();
  assert.deepEqual(
    received.records.slice(count).map(({ value }) => value),
    [1_000_000],
  );
});

test("while consumers and brokers are killed in turn, every record is processed at least once and in order", async () => {
  const quire = await cluster.connect();
  const topic = await createTopic(quire, "killed", 4);
  const numbers = new NumberSender(topic, 4, 2);
  const [all, actions, faults]: [ConsumerProcess[], ConsumerAction[], ConsumerFault[]] = [[], [], []];
  const takeActions = (): readonly ConsumerAction[] => {
    for (const each of all) actions.push(...each.takeActions());
    return actions;
  };
  const begin = (commit: "after" | "manual"): void => {
    const at = all.length;
    const file = path.join(cluster.folder, `consumer-${at}`);
    all.push(new ConsumerProcess({ name: `c${at}`, brokers: cluster.addresses, topic: "killed", group: "killed", commit, sessionMs: 2_000, file }));
  };
  begin("after");
  begin("manual");
  try {
    for (let round = 0; round < 3; round++) {
      const victim = all[all.length - 2] as ConsumerProcess;
      await until("the consumer has processed a record", () => takeActions().some(({ consumer }) => consumer === victim.name));
      faults.push({ consumer: victim.name, atMs: nowMs(), kind: "killed" });
      await victim.end("SIGKILL");
      begin(round % 2 === 0 ? "after" : "manual");
      await cluster.kill(round + 1);
      await sleep(1_500);
      await cluster.broker(round + 1).start();
    }
    await numbers.stop();
    const isProcessed = (): boolean =>
      new Set(takeActions().flatMap((action) => (action.kind === "processed" ? [action.value] : []))).size >= numbers.sent.length;
    await until("every record is processed", isProcessed);
  } finally {
    await Promise.all(all.map((consumer) => consumer.end("SIGTERM")));
    takeActions();
    for (const consumer of all) consumer.close();
  }
  const { violations, processed } = checkDeliveries(numbers.records, actions, faults);
  assert.deepEqual(violations, []);
  assert.ok(processed < numbers.sent.length * 1.5, `${processed} records were processed of ${numbers.sent.length}`);
});

test("the death of a coordinator delays no record and moves no partition", async () => {
  await using cluster = await TestCluster.start({ brokers: 5 });
  const quire = await cluster.connect();
  const topic = await createTopic(quire, "orders", 4);
  const received = new ReceivedNumbers();
  const consumers = [await topic.consume("g", received.by("one")), await topic.consume("g", received.by("two"))];
  const before = await untilStable(quire, "g", 2);
  // The coordinator should lead no partition, so that its death affects only the group.
  const coordinator = before.coordinator ?? 0;
  for (const { partition, leader, replicas } of await topic.partitions()) {
    if (leader === coordinator) await topic.transferLeader(partition, replicas.find((nodeId) => nodeId !== coordinator) ?? 0);
  }
  const numbers = new NumberSender(topic, 4);
  await until("records are processed", () => received.records.length > 50);
  await cluster.kill(coordinator);
  await until("the group has another coordinator", async () => {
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
