import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { ConsumeOptions, Filter, HandlerContext, ReadOptions, Topic } from "../../src/client/index.ts";
import { startMemoryCluster } from "../support/memory-cluster.ts";

const { cluster, quire, until } = await startMemoryCluster();
after(() => cluster.stop());

const filter: Filter = { key: "eu.*", where: "amount > 100" };

async function topicNamed(name: string): Promise<Topic<unknown>> {
  const topic = quire.topic(name);
  await topic.create({ partitions: 1 });
  return topic;
}

/** Sends a record for each character. Only an `x` matches. */
const send = (topic: Topic<unknown>, records: string): Promise<unknown> =>
  Promise.all(
    [...records].map((kind) =>
      topic.send(kind, { key: kind === "k" ? "us.1" : "eu.1", headers: { amount: kind === "h" ? "99" : "101" } }),
    ),
  );

async function offsetsOf(topic: Topic<unknown>, options: ReadOptions): Promise<number[]> {
  const offsets: number[] = [];
  for await (const { offset } of topic.read(options)) offsets.push(offset);
  return offsets;
}

const untilCommitted = (group: string, offset: number): Promise<void> =>
  until(
    `offset ${offset} is committed`,
    async () => (await quire.groups().describe(group)).partitions[0]?.committed === offset,
  );

test("a reader gets the matching records with their offsets, and reaches an end that does not match", async () => {
  const topic = await topicNamed("read");
  await send(topic, "kxxhkxh");
  assert.deepEqual(await offsetsOf(topic, { filter, to: "latest" }), [1, 2, 5]);
  assert.deepEqual(await offsetsOf(topic, { filter, from: { offset: 2 }, to: { offset: 4 } }), [2]);
  assert.deepEqual(await offsetsOf(topic, { filter: { key: "none" }, to: "latest" }), []);
});

test("a reader continues with its filter after a failover", async () => {
  const topic = await topicNamed("failover");
  await send(topic, "xk");
  const reading = offsetsOf(topic, { filter, to: { offset: 5 } });
  await cluster.clock.advance(500);
  const leader = (await topic.partitions())[0]?.leader ?? assert.fail();
  cluster.kill(leader);
  await send(topic, "hxk");
  assert.deepEqual(await reading, [0, 3]);
  cluster.restart(leader);
  await cluster.clock.advance(5_000);
});

const MODES: Record<string, ConsumeOptions> = {
  after: {},
  before: { commit: "before" },
  manual: { commit: "manual" },
  transactional: { transactional: true },
};
for (const [name, options] of Object.entries(MODES)) {
  test(`commits pass skipped records although nothing matches: ${name}`, async () => {
    const topic = await topicNamed(name);
    await send(topic, "kh");
    const handled: number[] = [];
    const consumer = await topic.consume(
      name,
      async ({ offset }, context) => {
        handled.push(offset);
        if (name === "manual") await context.commit();
      },
      { ...options, filter },
    );
    await untilCommitted(name, 2);
    await send(topic, "kxhxk");
    await untilCommitted(name, 7);
    await send(topic, "hh");
    await untilCommitted(name, 9);
    await consumer.close();
    assert.deepEqual(handled, [3, 5]);
  });
}

test("skipped records never commit a matching one that the program has not committed", async () => {
  const topic = await topicNamed("held");
  await send(topic, "xkk");
  const contexts: HandlerContext[] = [];
  const consumer = await topic.consume("held", (_, context) => void contexts.push(context), {
    commit: "manual",
    filter,
  });
  await until("the gap is passed", () => consumer.assignment()[0]?.position === 3);
  await cluster.clock.advance(1_000);
  assert.equal(consumer.assignment()[0]?.committed, undefined);
  await contexts[0]?.commit();
  await untilCommitted("held", 3);
  await consumer.close();
});

test("a group shows its filter, keeps it in a reset, refuses another one, and changes it when it is empty", async () => {
  const topic = await topicNamed("group");
  await send(topic, "x");
  const groups = quire.groups();
  const first = await topic.consume("group", () => {}, { filter });
  await assert.rejects(
    topic.consume("group", () => {}),
    { reason: "INCONSISTENT_GROUP", message: /has no filter, but .* \[key eu.\* where amount > 100\]/ },
  );
  await until(
    "statistics mark the lag",
    async () => (await quire.statistics().groups({ contains: "group" })).items[0]?.isFiltered === true,
  );
  await first.close();
  await groups.reset("group", { topics: ["group"], to: "earliest" });
  assert.deepEqual((await groups.describe("group")).filter, filter);
  for (const options of [{ filter: { key: "a/#", separator: "/" } }, {}]) {
    const next = await topic.consume("group", () => {}, options);
    assert.deepEqual((await groups.describe("group")).filter, options.filter);
    await next.close();
  }
});

test("an invalid filter is refused before anything is sent", () => {
  const refusals: [unknown, RegExp][] = [
    [() => true, /filter is a function; brokers evaluate it/],
    [{}, /neither key nor where/],
    [{ key: "" }, /filter.key is ""/],
    [{ keys: "a" }, /did you mean key/],
    [{ where: "a = b" }, /filter.where "a = b" has an unexpected "b" at character 5/],
  ];
  for (const [invalid, message] of refusals)
    assert.throws(() => quire.topic("any").read({ filter: invalid as Filter }), { reason: "INVALID_SETTING", message });
});
