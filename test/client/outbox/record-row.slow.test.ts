import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import type pg from "pg";
import { z } from "zod";
import { type Quire, text } from "../../../src/client/index.ts";
import { startTestCluster, type TestCluster } from "../../../src/testing/index.ts";
import { PostgresServer, withoutPostgres as skip } from "../../support/postgres-server.ts";
import { until } from "../../support/until.ts";
import { recordSpans } from "../tracing/harness.ts";
import { Scene } from "./harness.ts";

let cluster: TestCluster;
let server: PostgresServer;
let quire: Quire;
let pool: pg.Pool;
before(async () => {
  if (skip) return;
  server = await PostgresServer.start();
  pool = server.pool({ max: 20 });
  cluster = await startTestCluster({ brokers: 1, seed: 1 });
  quire = await cluster.connect();
});
after(() => Promise.all([cluster?.stop(), server?.[Symbol.asyncDispose]()]));

const create = (context: TestContext, partitions = 1): Promise<Scene> => Scene.create(context, quire, pool, partitions);

test("committed records arrive with all their parts, and those of a rollback do not", { skip }, async (context) => {
  const scene = await create(context, 3);
  const { outbox, name } = scene;
  const topic = quire.topic<string>(name, { serializer: { ...text, serialize: (value) => value.toUpperCase() } });
  const headers = [
    { key: "a\0", value: Buffer.from([0, 255]) },
    { key: "a\0", value: Buffer.from("ü") },
  ];
  await scene.commit((client) => outbox.send(client, topic, "rolled back"), "ROLLBACK");
  await scene.commit(async (client) => {
    await assert.rejects(outbox.send(client, topic, "x".repeat(3_000_000)), { reason: "RECORD_TOO_LARGE" });
    await assert.rejects(outbox.send(client, topic, "x", { children: [] } as object), { reason: "INVALID_SETTING" });
    await assert.rejects(outbox.send(client, topic, "x", { partition: -1 }), { reason: "INVALID_SETTING" });
    await outbox.send(client, topic, "tea", { key: "k", headers, partition: 2, timestampMs: 1_234, priority: 7 });
    await outbox.send(client, topic, "", { partition: 2, timestampMs: 1_235 });
    await outbox.sendTombstone(client, topic, "k", { partition: 2, timestampMs: 1_236 });
  });

  await scene.relay();
  await scene.untilPending(0);

  const read: unknown[] = [];
  for await (const each of topic.read({ to: "latest" }))
    read.push([each.partition, each.key, each.valueBytes?.toString(), each.headers, each.timestampMs]);
  assert.deepEqual(read, [
    [2, "k", "TEA", headers, 1_234],
    [2, undefined, "", [], 1_235],
    [2, "k", undefined, [], 1_236],
  ]);
  const priorities = new Map<string, number>();
  await using _ = await topic.work("priorities", (value, job) => priorities.set(value, job.priority));
  await until(() => priorities.get("TEA") === 7);
  assert.deepEqual(scene.errors, []);
});

test("the topic's schema refuses a value before it is written, and its version travels with the record", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const topic = quire.topic(scene.name, { schema: z.number().refine(async (value) => value > 0), version: 2 });
  await scene.commit(async (client) => {
    await assert.rejects(scene.outbox.send(client, topic, -1), { reason: "SCHEMA_VIOLATION" });
    await scene.outbox.send(client, topic, 1);
  });

  await scene.relay();
  await scene.untilPending(0);

  const read: unknown[] = [];
  for await (const { value, headers } of scene.topic.read({ to: "latest" })) read.push([value, headers]);
  assert.deepEqual(read, [[1, [{ key: "quire-schema-version", value: Buffer.from("2") }]]]);
});

test("a record whose transaction ends during its validation is refused, and not written on its own", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const client = await pool.connect();
  context.after(() => client.release());
  let ended: Promise<unknown> | undefined;
  const topic = quire.topic(scene.name, {
    schema: z.number().refine(async () => (await Promise.resolve().then(() => ended)) !== undefined),
  });

  await client.query("BEGIN");
  const sent = scene.outbox.send(client, topic, 1);
  ended = client.query("ROLLBACK");

  await assert.rejects(sent, { reason: "INVALID_TRANSACTION" });
  assert.equal((await scene.outbox.status(pool)).pending, 0);
});

test("a record is refused, and not written on its own, if the client has begun no transaction", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const client = await pool.connect();
  context.after(() => client.release());

  await assert.rejects(scene.outbox.send(client, scene.topic, "alone"), { reason: "INVALID_TRANSACTION" });
  assert.equal((await scene.outbox.status(pool)).pending, 0);
});

test("a record without room for trace headers in its topic is delivered without them", { skip }, async (context) => {
  const scene = await create(context);
  await scene.topic.update({ settings: { batchBytesMax: 2_048 } });
  const client = await cluster.connect();
  const topic = client.topic(scene.name);
  recordSpans(context);
  const value = "x".repeat(1_980);
  await client.transaction((tx) => tx.send(topic, value));
  await scene.write([value, "small"]);

  await scene.relay({ quire: client });
  await until(async () => scene.errors.length > 0 || (await scene.outbox.status(pool)).pending === 0);

  assert.deepEqual(scene.errors.map(String), []);
  const names: string[][] = [];
  for await (const { headers } of topic.read({ to: "latest" })) names.push(headers.map(({ key }) => key));
  assert.deepEqual(names, [[], [], ["traceparent"]]);
});

const DRIVERS: Readonly<Record<string, pg.PoolConfig & { binary?: true }>> = {
  "replaces every type parser": { types: { getTypeParser: () => () => "parsed" } as pg.CustomTypesConfig },
  "uses binary mode": { binary: true },
  "changes the formats of its sessions": {
    options:
      "-c bytea_output=escape -c DateStyle=German -c IntervalStyle=sql_standard -c TimeZone=Asia/Kathmandu -c extra_float_digits=-15",
  },
};
for (const [what, config] of Object.entries(DRIVERS)) {
  test(`a record and the status are unchanged if the application ${what}`, { skip }, async (context) => {
    const configured = server.pool(config);
    const scene = await Scene.create(context, quire, configured);
    const content = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    const headers = [{ key: "größe😀", value: content }];
    await scene.commit(async (client) => {
      await client.query("SET LOCAL client_encoding = 'LATIN1'");
      await scene.outbox.send(client, scene.topic, content, { key: content, headers, timestampMs: 1_234 });
    });
    await scene.write(["7"]);
    assert.equal((await scene.outbox.status(configured)).pending, 2);

    await scene.relay();
    await scene.untilPending(0);

    assert.deepEqual([await scene.values(), scene.errors], [[content, "7"], []]);
    for await (const record of scene.topic.read({ to: { offset: 1 } }))
      assert.deepEqual([record.keyBytes, record.headers, record.timestampMs], [content, headers, 1_234]);
  });
}

test("a row of the first format is delivered", { skip }, async (context) => {
  const scene = await create(context);
  await scene.write([1]);
  await pool.query(`UPDATE ${scene.name} SET headers = '[["shop", "bm9ydGg="]]'`);

  await scene.relay();
  await scene.untilPending(0);

  const records = await Array.fromAsync(scene.topic.read({ to: "latest" }), ({ value, headers }) => [value, headers]);
  assert.deepEqual(records, [[1, [{ key: "shop", value: Buffer.from("north") }]]]);
});

test("a row of a later format is undeliverable, because its options may be unknown", { skip }, async (context) => {
  const scene = await create(context);
  await scene.write([1]);
  await pool.query(`UPDATE ${scene.name} SET headers = '{"format": 3, "headers": []}'`);

  await scene.relay();
  await until(async () => scene.errors.length > 0 || (await scene.outbox.status(pool)).pending === 0);

  assert.match(String(scene.errors[0]), /the row has format 3, .*upgrade the relay/);
  assert.deepEqual(await scene.values(), []);
});
