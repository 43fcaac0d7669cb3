/** Topics with schemas of the real libraries, on one broker. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { silentLogger } from "../../../src/base/ports.ts";
import {
  json,
  type Quire,
  type QuireError,
  type ReceivedRecord,
  type StandardSchema,
  type Topic,
} from "../../../src/client/index.ts";
import { Outbox } from "../../../src/client/outbox/index.ts";
import { startTestCluster, type TestCluster } from "../../../src/testing/index.ts";
import { until as waitUntil } from "../../support/until.ts";

const until = (what: string, condition: () => boolean | Promise<boolean>): Promise<void> => waitUntil(condition, what);

let cluster: TestCluster;
let quire: Quire;
let topics = 0;

before(async () => {
  cluster = await startTestCluster({ brokers: 1 });
  quire = await cluster.connect();
});
after(() => cluster.stop());

/** Creates a topic without a schema. */
async function create(...values: unknown[]): Promise<Topic<unknown>> {
  const topic = quire.topic(`topic-${++topics}`);
  await topic.create();
  await topic.sendAll(values);
  return topic;
}

async function recordsOf<Value, Input>(
  topic: Topic<Value, Input>,
  records: ReceivedRecord<Value>[] = [],
): Promise<ReceivedRecord<Value>[]> {
  for await (const record of topic.read({ to: "latest" })) records.push(record);
  return records;
}

const valuesOf = async <Value, Input>(topic: Topic<Value, Input>): Promise<Value[]> =>
  (await recordsOf(topic)).map(({ value }) => value);
const header = ({ headers }: ReceivedRecord<unknown>, name: string): string | undefined =>
  headers.find(({ key }) => key === name)?.value.toString();
const committedOf = async (group: string): Promise<number | undefined> =>
  (await quire.groups().describe(group)).partitions[0]?.committed;
const version = (number: number | string) => ({ headers: { "quire-schema-version": String(number) } });

const Count = z.object({ n: z.number() });
const AsyncCount = v.objectAsync({
  n: v.pipeAsync(
    v.number(),
    v.checkAsync(async (n) => n >= 0, "negative"),
  ),
});
const MIXED = [{ n: 0 }, { n: "one" }, { n: 2 }, { n: "three" }];

/** A validator that answers when the test tells it to. */
function manualSchema(): { schema: StandardSchema<number>; answers: Map<unknown, (isValid: boolean) => void> } {
  const answers = new Map<unknown, (isValid: boolean) => void>();
  const validate: StandardSchema<number>["~standard"]["validate"] = (value) =>
    new Promise((resolve) =>
      answers.set(value, (isValid) => resolve(isValid ? { value: value as number } : { issues: [{ message: "no" }] })),
    );
  return { schema: { "~standard": { version: 1, validate } }, answers };
}

const ORDERS: Record<
  string,
  StandardSchema<
    { items: { price: string }[]; note?: string | undefined },
    { items: { price: number }[]; note: string }
  >
> = {
  Zod: z.object({
    items: z.array(z.object({ price: z.string().transform(Number) })),
    note: z.string().default("none"),
  }),
  Valibot: v.object({
    items: v.array(v.object({ price: v.pipe(v.string(), v.transform(Number)) })),
    note: v.optional(v.string(), "none"),
  }),
  ArkType: type({ items: type({ price: "string.numeric.parse" }).array(), note: "string = 'none'" }) as never,
};

for (const [library, schema] of Object.entries(ORDERS)) {
  test(`${library}: records contain the input, readers get the output, and a refusal names the path`, async () => {
    const plain = await create();
    const orders = quire.topic(plain.name, { schema });
    await orders.send({ items: [{ price: "3" }] });
    // @ts-expect-error: the input has strings
    const refused = orders.send({ items: [{ price: "1" }, { price: 2 }] });
    await assert.rejects(refused, (error: QuireError) => {
      assert.equal(error.reason, "SCHEMA_VIOLATION");
      assert.equal(error.fields[0]?.field, "items[1].price");
      assert.match(error.message, /items\[1\]\.price: .*string/);
      return true;
    });
    assert.deepEqual(await valuesOf(plain), [{ items: [{ price: "3" }] }]);
    assert.deepEqual(await valuesOf(orders), [{ items: [{ price: 3 }], note: "none" }]);
  });
}

test("the types of each library are inferred", async () => {
  const { name } = await create("4");
  const ark: Topic<number, string> = quire.topic(name, { schema: type("string.numeric.parse") });
  const zod: Topic<number, string> = quire.topic(name, { schema: z.string().transform(Number) });
  // @ts-expect-error: the output is a number
  const valibot: Topic<string, string> = quire.topic(name, { schema: v.pipe(v.string(), v.transform(Number)) });
  const { offset } = await zod.send("7");
  for (const topic of [ark, valibot])
    for await (const { value } of topic.read({ from: { offset }, to: "latest" })) assert.equal(value, 7);
});

test("a generic serializer takes its type from the variable, and does not hide the types of a schema", async () => {
  const numbers: Topic<number> = quire.topic((await create(4)).name, { serializer: json() });
  assert.deepEqual(await valuesOf(numbers), [4]);
  const options = { schema: z.number().transform(String), serializer: json() };
  const texts = quire.topic(numbers.name, options);
  assert.deepEqual((await valuesOf(texts)) satisfies string[], ["4"]);
});

test("an asynchronous refinement of Zod guards sends and a consumer's loop", async () => {
  const { name } = await create(-1);
  const topic = quire.topic(name, { schema: z.number().refine(async (n) => n > 0, "not positive"), onInvalid: "skip" });
  await assert.rejects(topic.send(0), { reason: "SCHEMA_VIOLATION", message: /: not positive$/ });
  await topic.send(1);
  const loop = topic.consumeEach(name);
  assert.equal((await loop.next()).value?.value, 1);
  await loop.return(undefined);
  assert.equal(await committedOf(name), 1);
});

test("a value that readers could not use after JSON is refused", async () => {
  const { name } = await create();
  await assert.rejects(quire.topic(name, { schema: z.object({ at: z.date() }) }).send({ at: new Date() }), {
    reason: "SCHEMA_VIOLATION",
  });
  const events = quire.topic(name, { schema: z.object({ at: z.coerce.date() }).nullable() });
  await events.send({ at: new Date(5) });
  await events.send(null, { key: "not a tombstone" });
  assert.deepEqual(await valuesOf(events), [{ at: new Date(5) }, null]);
  assert.equal((await recordsOf(events))[1]?.isTombstone, false);
});

test("sends keep their order when validators answer in reverse, and closing waits for them", async () => {
  const plain = await create();
  const client = await cluster.connect();
  const { schema, answers } = manualSchema();
  const topic = client.topic(plain.name, { schema });
  const sent = Promise.allSettled([
    topic.send(1),
    topic.send(2),
    topic.sendTombstone("k"),
    client.topic(plain.name).send(4),
    topic.send(5),
  ]);
  const closed = client.close();
  for (const value of [5, 2, 1]) {
    answers.get(value)?.(value !== 2);
    await new Promise(setImmediate);
  }
  await closed;
  assert.equal((await sent).map(({ status }) => status[0]).join(""), "frfff");
  assert.deepEqual(await valuesOf(plain), [1, null, 4, 5]);
});

test("a validator that never answers fails its send, and the waiting sends are limited", async () => {
  const { name } = await create();
  const client = await cluster.connect({ deliveryTimeoutMs: 200, bufferBytesMax: 2 ** 20, sendsWaitingMax: 1 });
  const topic = client.topic(name, { schema: manualSchema().schema });
  const sends = [topic.send(1, { key: "k".repeat(2 ** 20) }), topic.send(2), topic.send(3)];
  assert.deepEqual(await Promise.all(sends.map((sent) => sent.catch(({ reason }: QuireError) => reason))), [
    "DEADLINE",
    "DEADLINE",
    "BUFFER_FULL",
  ]);
});

for (const [kind, schema] of [
  ["synchronous", Count as StandardSchema<{ n: number }>],
  ["asynchronous", AsyncCount],
] as const) {
  const bad = { n: "bad" } as never;

  test(`${kind}: sendAll stops at an invalid value, and transactions, schedules and outboxes refuse one`, async () => {
    const topic = quire.topic((await create()).name, { schema });
    await assert.rejects(topic.sendAll([{ n: 1 }, bad, { n: 3 }]), {
      reason: "SCHEMA_VIOLATION",
      message: /^1 of 2 records were acknowledged/,
    });
    const both = (second: { n: number }) =>
      quire.transaction((tx) => [{ n: 4 }, second].forEach((value) => tx.send(topic, value)));
    await assert.rejects(both(bad), { reason: "SCHEMA_VIOLATION" });
    await both({ n: 5 });
    await assert.rejects(topic.schedule("s", bad, { everyMs: 100 }), { reason: "SCHEMA_VIOLATION" });
    const query = async ({ text }: { text: string }) =>
      text.includes("INSERT") ? assert.fail("the row was written") : { rows: [] };
    await assert.rejects(new Outbox().send({ query }, topic, bad), { reason: "SCHEMA_VIOLATION" });
    assert.deepEqual(await valuesOf(topic), [{ n: 1 }, { n: 4 }, { n: 5 }]);
  });

  test(`${kind}: a transactional handler that sends an invalid value has failed`, async () => {
    const source = await create({ n: "bad" }, { n: 1 });
    const target = quire.topic((await create()).name, { schema });
    const options = { transactional: true, retries: { attempts: 1 } } as const;
    const consumer = await source.consume(source.name, ({ value }, { tx }) => tx.send(target, value as never), {
      ...options,
      onFailure: "skip",
    });
    const worker = await source.work(target.name, async (value, job) => job.tx.send(target, value as never), options);
    await until(
      "both are done",
      async () => (await valuesOf(target)).length >= 2 && (await source.queue(target.name).describe()).dead === 1,
    );
    await Promise.all([consumer.close(), worker.close()]);
    assert.deepEqual(await valuesOf(target), [{ n: 1 }, { n: 1 }]);
  });

  test(`${kind}: a reader gets the records before an invalid one, or skips it`, async () => {
    const { name } = await create(...MIXED);
    const read: ReceivedRecord<{ n: number }>[] = [];
    await assert.rejects(recordsOf(quire.topic(name, { schema }), read), {
      reason: "SCHEMA_VIOLATION",
      details: { topic: name, partition: 0, offset: 1 },
    });
    assert.equal(read.length, 1);
    const ranges: number[][] = [];
    for await (const { from, size } of quire
      .topic(name, { schema, onInvalid: "skip" })
      .read({ to: "latest" })
      .batches())
      ranges.push([from, size]);
    assert.deepEqual(ranges, [
      [0, 1],
      [2, 1],
    ]);
  });

  test(`${kind}: a table leaves out invalid values and applies tombstones`, async () => {
    const plain = await create();
    await assert.doesNotReject(
      Promise.all([
        plain.send({ n: 1 }, { key: "a" }),
        plain.send({ n: 2 }, { key: "b" }),
        plain.send(bad, { key: "b" }),
      ]),
    );
    await assert.rejects(quire.topic(plain.name, { schema }).table(), { reason: "SCHEMA_VIOLATION" });
    const reported: number[] = [];
    await (
      await quire.topic(plain.name, { schema }).table({ onInvalid: (_, { offset }) => reported.push(offset) })
    ).close();
    assert.deepEqual(reported, [2]);
    const table = await quire.topic(plain.name, { schema, onInvalid: "skip" }).table();
    assert.deepEqual([...table], [["a", { n: 1 }]]);
    await table.set("c", { n: 3 });
    await table.delete("a");
    assert.deepEqual([...table], [["c", { n: 3 }]]);
    await table.close();
  });
}

for (const options of [
  { commit: "after" },
  { commit: "before" },
  { commit: "manual" },
  { transactional: true },
] as const) {
  test(`a consumer with ${JSON.stringify(options)} sends invalid records to the dead letters and commits past them`, async () => {
    const [{ name }, dead] = await Promise.all([create(...MIXED), create()]);
    const seen: number[] = [];
    const consumer = await quire.topic(name, { schema: AsyncCount, onInvalid: { deadLetter: dead.name } }).consume(
      name,
      async ({ value }, context) => {
        seen.push(value.n);
        if (options.commit === "manual") await context.commit();
      },
      { ...options, commitIntervalMs: 10 },
    );
    await until(
      "the group has committed",
      async () => (await committedOf(name)) === 4 && (await valuesOf(dead)).length === 2,
    );
    await consumer.close();
    assert.deepEqual(seen, [0, 2]);
    assert.deepEqual(await valuesOf(dead), [MIXED[1], MIXED[3]]);
    for (const letter of await recordsOf(dead))
      assert.match(header(letter, "quire-dead-letter-error") ?? "", /n: Invalid type: Expected number/);
  });
}

test("by default, an invalid record ends a consumer before it is committed", async () => {
  const { name } = await create(...MIXED);
  const consumer = await quire.topic(name, { schema: Count }).consume(name, () => {});
  await assert.rejects(consumer.done, { reason: "SCHEMA_VIOLATION", message: /offset 1 / });
  assert.equal(await committedOf(name), 1);
});

test("a validator that throws counts as a failed attempt, and its record is not skipped", async () => {
  const { name } = await create(1);
  let calls = 0;
  const validate = async (value: unknown) =>
    ++calls === 1 ? Promise.reject(new Error("the database is down")) : { value };
  const seen: unknown[] = [];
  const topic = quire.topic(name, { schema: { "~standard": { version: 1, validate } }, onInvalid: "skip" });
  const consumer = await topic.consume(name, ({ value }, { attempt }) => seen.push([value, attempt]), {
    retries: { delayMsMin: 1 },
  });
  await until("the record is handled", () => seen.length > 0);
  await consumer.close();
  assert.deepEqual(seen, [[1, 2]]);
});

test("a worker runs only valid jobs, and the others go where onInvalid says", async () => {
  const [{ name }, dead] = await Promise.all([create(...MIXED), create()]);
  for (const [group, onInvalid, deadJobs] of [
    ["refuses", "refuse", 2],
    ["skips", "skip", 0],
    ["forwards", { deadLetter: dead.name }, 0],
  ] as const) {
    const topic = quire.topic(name, { schema: Count, onInvalid });
    const seen: number[] = [];
    const worker = await topic.work(group, ({ n }) => seen.push(n));
    await until("all jobs have ended", async () => {
      const { totals, dead: count } = await topic.queue(group).describe();
      return count === deadJobs && totals.done === 4 - deadJobs;
    });
    await worker.close();
    assert.deepEqual(seen, [0, 2]);
  }
  assert.deepEqual(await valuesOf(dead), [MIXED[1], MIXED[3]]);
});

test("older records are upgraded, tombstones pass, and a malformed version is invalid", async () => {
  const plain = await create({ euros: 1 }, "garbage");
  const upgrade = async (old: { euros: number }, from: number) => ({ cents: Number(old.euros.toFixed(2)) * 100, from });
  const topic = quire.topic(plain.name, {
    schema: z.object({ cents: z.number(), from: z.number().optional() }),
    version: 3,
    upgrade,
    onInvalid: "skip",
  });
  await plain.send({ euros: 2 }, version(2));
  await plain.send({ cents: 9 }, version("x"));
  await topic.send({ cents: 300 }, version(2));
  await topic.sendTombstone("k");
  assert.deepEqual(await valuesOf(topic), [{ cents: 100, from: 1 }, { cents: 200, from: 2 }, { cents: 300 }, null]);
  assert.equal(header((await recordsOf(plain))[4] as ReceivedRecord<unknown>, "quire-schema-version"), "3");
});

for (const commit of ["after", "before"] as const) {
  test(`a consumer that commits ${commit} leaves a newer record to the next deployment`, async () => {
    const plain = await create();
    const { name } = plain;
    await plain.sendAll([{ n: 0 }, { n: 1 }, { n: 2 }], {
      headers: (value) => version((value as { n: number }).n === 1 ? 2 : 1).headers,
    });
    const seen: string[] = [];
    const consume = (number: number) =>
      quire
        .topic(name, { schema: Count, version: number, onInvalid: "skip" })
        .consume(name, ({ value }) => seen.push(`${value.n} by ${number}`), { commit, commitIntervalMs: 10 });
    const old = await consume(1);
    await until("the old consumer waits", () => old.assignment()[0]?.position === 1);
    await old.close();
    const next = await consume(2);
    await until("the new consumer has continued", () => seen.length === 3);
    await next.close();
    assert.deepEqual(seen, ["0 by 1", "1 by 2", "2 by 2"]);
  });
}

for (const call of ["consume", "work"] as const) {
  test(`${call} reports a newer record to the logger, or as a warning of the process if there is none`, async (context) => {
    const emitWarning = context.mock.method(process, "emitWarning", () => {});
    const warn = context.mock.fn();
    const plain = await create();
    await plain.send({ n: 1 }, version(2));

    await using logging = await cluster.connect({ logger: { ...silentLogger, warn } });
    await logging.topic(plain.name, { schema: Count })[call](`${plain.name}-logging`, () => {});
    await until("the logger has the warning", () => warn.mock.callCount() === 1);
    assert.equal(emitWarning.mock.callCount(), 0);

    await using client = await cluster.connect();
    await client.topic(plain.name, { schema: Count })[call](plain.name, () => {});
    await until("the process has the warning", () => emitWarning.mock.callCount() === 1);
    assert.match(
      String(emitWarning.mock.calls[0]?.arguments[0]),
      /group topic-\d+: .* offset 0 of topic-\d+\/0 has schema version 2/,
    );
  });
}

test("a consumer whose only partition waits with a full buffer reads a partition that it gets later", async () => {
  const plain = await create();
  for (let count = 0; count < 12; count++) await plain.send("x".repeat(200_000), version(2));
  await using client = await cluster.connect({ readAheadBytes: 2 ** 20 });
  const seen: string[] = [];
  await client.topic(plain.name, { schema: z.string() }).consume(plain.name, ({ value }) => seen.push(value));
  await cluster.clock.advance("1 second");

  await plain.update({ partitions: 2 });
  await plain.send("other", { partition: 1 });

  await until("the other partition is read", () => seen.length === 1);
});

test("a reader ends at its signal or its close although a validator does not answer", { timeout: 60_000 }, async () => {
  const { name } = await create(1);
  const start = async (signal: AbortSignal) => {
    const { schema, answers } = manualSchema();
    const reader = quire.topic(name, { schema }).read({ signal });
    const next = reader[Symbol.asyncIterator]().next();
    await until("the validator runs", () => answers.size === 1);
    return { reader, next };
  };
  const controller = new AbortController();
  const [aborted, closed] = await Promise.all([start(controller.signal), start(new AbortController().signal)]);

  await closed.reader.close();
  assert.equal((await closed.next).done, true);
  controller.abort(new Error("enough"));
  await assert.rejects(aborted.next, /enough/);
});

test("a newer record ends a reader unless onNewer is read, and a worker returns it to the queue", async () => {
  const plain = await create();
  await plain.send({ n: 1, more: true }, version(2));
  const topic = quire.topic(plain.name, { schema: Count, onInvalid: "skip" });
  await assert.rejects(valuesOf(topic), {
    reason: "SCHEMA_TOO_NEW",
    message: /version 2, and this program has version 1/,
  });
  assert.deepEqual(await valuesOf(quire.topic(plain.name, { schema: Count, onNewer: "read" })), [{ n: 1 }]);
  let calls = 0;
  const worker = await topic.work(plain.name, () => ++calls, { retries: { attempts: 1 } });
  await until(
    "the job waits for its next attempt",
    async () => (await topic.queue(plain.name).describe()).retrying === 1,
  );
  await worker.close();
  assert.equal(calls, 0);
});

test("wrong options are refused with their remedy", () => {
  for (const [options, message] of [
    [{ schema: { type: "object" } }, /not a Standard Schema/],
    [{ version: 2 }, /version needs the option schema/],
    [{ schema: Count, version: 0 }, /whole number from 1/],
    [{ schema: Count, upgrade: () => 1 }, /set version to 2/],
    [{ schema: Count, onInvalid: "drop" }, /use "refuse", "skip"/],
    [{ schema: Count, onInvalid: { deadLetter: "orders" } }, /its own dead letters/],
  ] as const)
    assert.throws(() => quire.topic("orders", options as never), { reason: "INVALID_SETTING", message });
});
