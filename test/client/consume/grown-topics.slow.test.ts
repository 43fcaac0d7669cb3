import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { ConsumeOptions, HandlerContext, Topic } from "../../../src/client/index.ts";
import { brokerConfigs, hostOf } from "../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../src/testing/memory-cluster.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import { growOnce, growWithBacklog, keyIn, type Numbered, overtaken } from "../../support/grown-topic.ts";
import { holdGrowth } from "../../support/growth.ts";

const cluster = new MemoryCluster({ seed: 1, dateMs: Date.UTC(2030, 0), configs: brokerConfigs(3, {}, []) });
await cluster.start();
const quire = await cluster.connect();
/** Advances the clock before each check, so the number of checks bounds the wait. */
async function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  for (let checks = 0; !(await cluster.clock.advance(250).then(condition)); checks++) assert.ok(checks < 40, what);
}
after(() => cluster.stop());

const partitionsOf = async (group: string) => (await quire.groups().describe(group)).partitions;

/** Starts a consumer that commits only when the test says so. */
async function manually(topic: Topic<unknown>, group: string, options: ConsumeOptions = {}) {
  const contexts = new Map<unknown, HandlerContext>();
  const consumer = await topic.consume(group, ({ value }, context) => void contexts.set(value, context), {
    commit: "manual",
    ...options,
  });
  await cluster.clock.advance(1_000);
  return { consumer, seen: () => [...contexts.keys()], commit: (value: string) => contexts.get(value)?.commit() };
}

/** Writes a record to partition 0 in a transaction that is aborted after `timeoutMs`. */
async function openTransaction(topic: string, timeoutMs: number): Promise<void> {
  const channel = cluster.startClient().dial(`${hostOf(1)}:9701`, clientChannelOptions);
  const { producerId } = await callUnary(channel, transactionService.RegisterProducer, { timeoutMs });
  const records = [{ value: Buffer.from("1") }];
  await callUnary(channel, produceService.Append, {
    topic,
    partition: 0,
    records,
    producerId,
    transactional: true,
  });
}

const backlog = quire.topic<Numbered>("backlog");
const total = await growWithBacklog(backlog, { counts: [2, 4, 8], rounds: 1 });

const MODES: Record<string, ConsumeOptions> = {
  transactional: { strategy: "range", transactional: true },
  filtered: { filter: { where: "round <> 1" } },
};
for (const [name, options] of Object.entries(MODES)) {
  test(`slow consumers get the records of each key in order across two growths: ${name}`, async () => {
    const handled: Numbered[] = [];
    const handle = async ({ value }: { value: Numbered }): Promise<void> => {
      handled.push(value);
      if (value.round === 0) await backlog.offsets("latest", { partitions: [0] });
    };
    const consumers = await Promise.all([1, 2].map(() => backlog.consume(name, handle, options)));
    const count = options.filter === undefined ? total : (total * 2) / 3;
    await until("all records are handled", () => handled.length >= count);
    assert.deepEqual([overtaken(handled), handled.length], [[], count]);
    await Promise.all(consumers.map((consumer) => consumer.close()));
  });
}

test("a child waits for the commit, says so, counts as lag, and is released within a second of it", async () => {
  const topic = quire.topic("waits");
  await growOnce(topic, ["a", "b", "c"]);
  const { consumer, seen, commit } = await manually(topic, "waits");
  await commit("a");
  await cluster.clock.advance(1_000);
  const { state, partitions } = await quire.groups().describe("waits");
  const { owner, waitsFor, committed, lag } = partitions[1] ?? assert.fail();
  assert.deepEqual(
    [state, seen(), owner, waitsFor, committed, lag],
    ["stable", ["a", "b", "c"], undefined, { partition: 0, offset: 3, remaining: 2 }, 0, 1],
  );

  await commit("c");
  await cluster.clock.advance(1_000);
  assert.deepEqual([seen().at(-1), (await partitionsOf("waits"))[1]?.waitsFor], ["child", undefined]);
  await consumer.close();
});

test("a child waits again after a reset, and for a new group with the name of a deleted one", async () => {
  const topic = quire.topic("again");
  await growOnce(topic, ["a"]);
  for (const forget of [
    async () => {},
    () => quire.groups().reset("again", { topics: ["again"], to: "earliest" }),
    () => quire.groups().delete("again"),
  ]) {
    await forget();
    const { consumer, seen, commit } = await manually(topic, "again");
    assert.deepEqual(seen(), ["a"]);
    await commit("a");
    await until("the child is read", () => seen().includes("child"));
    await commit("child");
    await consumer.close();
  }
});

test("records that nobody can commit hold no child, and those of an open transaction do", async () => {
  const topic = quire.topic("absent");
  await topic.create({ partitions: 1 });
  await topic.send("deleted");
  await openTransaction("absent", 20_000);
  await topic.update({ partitions: 2, keepOrder: true });
  await topic.send("child", { partition: 1 });
  const { consumer, seen } = await manually(topic, "absent");
  // The consumer then commits nothing, not even the offsets without records.
  consumer.pause();
  await topic.trim(0, 1);
  await cluster.clock.advance(1_000);
  assert.equal((await partitionsOf("absent"))[1]?.waitsFor?.remaining, 1);

  await cluster.clock.advance("1 minute");
  await until("the child has an owner", async () => (await partitionsOf("absent"))[1]?.owner !== undefined);
  assert.deepEqual([seen(), (await partitionsOf("absent"))[0]?.committed], [["deleted"], undefined]);
  await consumer.close();
});

test("records that compaction has removed hold no child", async () => {
  const topic = quire.topic("compacted");
  await growOnce(topic, ["a", "b"], { cleanup: "compact", segmentAgeMs: 1_000 });
  await quire.groups().reset("compacted", { topics: ["compacted"], to: "earliest" });
  await until("the group has passed the fence", async () => {
    await cluster.clock.advance("1 minute");
    return (await partitionsOf("compacted"))[1]?.waitsFor === undefined;
  });
});

test("a child has no owner while the offset of its fence is unknown", async () => {
  const topic = quire.topic("unrecorded");
  await topic.create({ partitions: 1 });
  const { consumer } = await manually(topic, "unrecorded");
  using held = await holdGrowth(topic, { partitions: 2, at: "unrecorded" });
  await cluster.clock.advance(1_000);
  const { owner, waitsFor } = (await partitionsOf("unrecorded"))[1] ?? assert.fail();
  assert.deepEqual([owner, waitsFor], [undefined, { partition: 0 }]);
  await held.release();
  await until("the child has an owner", async () => (await partitionsOf("unrecorded"))[1]?.owner !== undefined);
  await consumer.close();
});

test("a group that begins at the end gets the children, although their parent stays idle", async () => {
  const topic = quire.topic("latest");
  await growOnce(topic, ["a"]);
  const { consumer, seen } = await manually(topic, "latest", { from: "latest" });
  await topic.send("new", { partition: 1 });
  await until("the child is read", () => seen().length > 0);
  assert.deepEqual(seen(), ["new"]);
  await consumer.close();
});

test("members share the parents while children wait", async () => {
  const consumers = await Promise.all([1, 2].map(() => manually(backlog, "shared")));
  const owners = (await partitionsOf("shared")).flatMap(({ owner }) => owner ?? []);
  assert.deepEqual([owners.length, new Set(owners).size], [2, 2]);
  await Promise.all(consumers.map(({ consumer }) => consumer.close()));
});

for (const end of ["record", "abort"]) {
  test(`a consumer that commits ahead passes a fence only with the last record before it: ${end}`, async () => {
    const topic = quire.topic(`ahead-${end}`);
    await topic.create({ partitions: 1 });
    await topic.sendAll(["a", "b", "c"]);
    if (end === "abort") {
      await openTransaction(topic.name, 1_000);
      await cluster.clock.advance(3_000);
    }
    await topic.update({ partitions: 2, keepOrder: true });
    const committed: (number | undefined)[] = [];
    const handle = async () => void committed.push((await partitionsOf(topic.name))[0]?.committed);
    const consumer = await topic.consume(topic.name, handle, { commit: "before" });
    await until("all records are handled", () => committed.length === 3);
    assert.deepEqual(committed, [2, 2, 3]);
    await consumer.close();
  });
}

test("a child waits for the handler of a record that was committed ahead before the growth", async () => {
  const topic = quire.topic<string>("ahead");
  await topic.create({ partitions: 1 });
  const key = keyIn(1, 2);
  const events: string[] = [];
  let finish = (): void => {};
  const handle = async ({ value }: { value: string }): Promise<void> => {
    if (value === "old") await new Promise<void>((resolve) => (finish = resolve));
    events.push(value);
  };
  await topic.send("old", { key });
  const consumer = await topic.consume("ahead", handle, { commit: "before" });
  await cluster.clock.advance(1_000);
  await topic.update({ partitions: 2, keepOrder: true });
  await topic.send("new", { key });
  await cluster.clock.advance(3_000);
  finish();
  await topic.send("stays", { key: keyIn(0, 2) });
  await until("all records are handled", () => events.length === 3);
  assert.equal(events[0], "old");
  await consumer.close();
});

test("a growth under a running group, and the next coordinator, keep a child waiting or owned", async () => {
  const topic = quire.topic("takeover");
  await topic.create({ partitions: 1 });
  const { consumer, seen, commit } = await manually(topic, "takeover", { instance: "static" });
  await topic.send("a", { key: keyIn(1, 2) });
  await topic.update({ partitions: 2, keepOrder: true });
  await topic.send("child", { partition: 1 });
  const replaceCoordinator = async (): Promise<void> => {
    const { coordinator = assert.fail() } = await quire.groups().describe("takeover");
    cluster.kill(coordinator);
    await cluster.clock.advance(4_000);
    cluster.restart(coordinator);
    await cluster.clock.advance(2_000);
    assert.notEqual((await quire.groups().describe("takeover")).coordinator, coordinator);
  };
  await replaceCoordinator();
  assert.deepEqual(seen(), ["a"]);

  await commit("a");
  await until("the child is read", () => seen().includes("child"));
  const before = (await partitionsOf("takeover"))[1]?.generation;
  await replaceCoordinator();
  assert.equal((await partitionsOf("takeover"))[1]?.generation, before);
  await consumer.close();
});
