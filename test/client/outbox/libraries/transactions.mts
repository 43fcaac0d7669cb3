// `npm run suite packages installed` compiles and runs this file in a project with the packed package and the
// libraries of package.json.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, type TestContext, test } from "node:test";
import { setImmediate, setTimeout } from "node:timers/promises";
import type pg from "pg";
import { bytes } from "quiremq";
import { Outbox, type SqlTransaction } from "quiremq/outbox";
import { startTestCluster } from "quiremq/testing";
import { type Address, LIBRARIES } from "./libraries.mjs";

const { PostgresServer } = await import(String(process.env.POSTGRES_SERVER_MODULE));
const server = await PostgresServer.start();
const pool: pg.Pool = server.pool();
const cluster = await startTestCluster({ brokers: 1, seed: 1 });
const quire = await cluster.connect();
after(() => Promise.all([cluster.stop(), server[Symbol.asyncDispose]()]));

const { host, port, user, database } = pool.options as Address;
await pool.query('CREATE TABLE orders (name text PRIMARY KEY); CREATE SCHEMA "My-Shop"');
const outbox = new Outbox({ table: "My-Shop.Outbox" });
await outbox.install(pool);

const ODD_TEXT = String.raw`? ?? \? $1 $$ $& :name ' " \ ü😀`;
const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const fail = (): Promise<never> => Promise.reject(new Error("on purpose"));
const orderNames = async (): Promise<string[]> =>
  (await pool.query("SELECT name FROM orders")).rows.map(({ name }) => name);
const isPostgresJs3 = JSON.parse(readFileSync("node_modules/postgres/package.json", "utf8")).version.startsWith("3.");
let topicCount = 0;

async function start(context: TestContext, name: string) {
  await pool.query('DELETE FROM orders; DELETE FROM "My-Shop"."Outbox"');
  const library = await LIBRARIES[name]({ host, port, user, database, ssl: false });
  context.after(() => library.close());
  const topic = quire.topic<string>(`topic${++topicCount}`);
  await topic.create({ partitions: 1 });
  return { library, topic };
}

/** Empties the outbox, and returns the records of a topic. */
async function delivered(name: string) {
  const failed = new AbortController();
  await using _ = await outbox.relay(quire, pool, { onError: (error) => failed.abort(error) });
  while ((await outbox.status(pool)).pending > 0) await setTimeout(5, undefined, { signal: failed.signal });
  const records = [];
  for await (const record of quire.topic(name).read({ to: "latest" })) records.push(record);
  return records;
}

for (const name of Object.keys(LIBRARIES)) {
  test(`${name}: records commit and roll back with the application's rows, also in savepoints`, async (context) => {
    const { library, topic } = await start(context, name);

    const rolledBack = library.transaction(async ({ tx, insert, savepoint }) => {
      await insert("rolled back");
      await outbox.send(tx, topic, "rolled back");
      await savepoint((inner) => outbox.send(inner, topic, "released, then rolled back"));
      await fail();
    });
    await assert.rejects(rolledBack, /on purpose/);
    await library.transaction(async ({ tx, insert, savepoint }) => {
      await insert("committed");
      await outbox.send(tx, topic, "first");
      await assert.rejects(
        savepoint((inner) => outbox.send(inner, topic, "undone").then(fail)),
        /on purpose/,
      );
      await savepoint((inner) => outbox.send(inner, topic, "released"));
      await assert.rejects(outbox.send(tx, topic, "invalid", { priority: 10 }), { reason: "INVALID_FIELD" });
      await new Outbox({ table: "My-Shop.Outbox", notify: false }).send(tx, topic, "last");
      assert.equal((await outbox.status(pool)).pending, 0);
    });

    const values = (await delivered(topic.name)).map(({ value }) => value);
    assert.deepEqual([await orderNames(), values], [["committed"], ["first", "released", "last"]]);
  });

  test(`${name}: bytes, placeholders and empty parts arrive unchanged`, async (context) => {
    const { library, topic } = await start(context, name);
    const binary = quire.topic(topic.name, { serializer: bytes });
    const contents = [ALL_BYTES, Buffer.from(ODD_TEXT), Buffer.alloc(0)];
    const headers = contents.map((value) => ({ key: `${ODD_TEXT}\0`, value }));
    const timestampMs = 1_700_000_000_123;

    await library.transaction(async ({ tx }) => {
      for (const content of contents)
        await outbox.send(tx, binary, content, { key: content, headers, timestampMs, partition: 0 });
      await outbox.sendTombstone(tx, topic, ODD_TEXT, { timestampMs });
    });

    assert.deepEqual(
      (await delivered(topic.name)).map((record) => [
        record.keyBytes,
        record.valueBytes,
        record.headers,
        record.timestampMs,
      ]),
      [
        ...contents.map((content) => [content, content, headers, timestampMs]),
        [Buffer.from(ODD_TEXT), undefined, [], timestampMs],
      ],
    );
  });

  test(`${name}: jobs keep their ids and options`, async (context) => {
    const { library, topic } = await start(context, name);
    await topic.queue("shop").create();

    for (const round of [1, 2]) {
      await library.transaction(async ({ tx }) => {
        await outbox.send(tx, topic, `deduplicated ${round}`, {
          jobId: ODD_TEXT,
          deduplicateMs: 3_600_000,
          tenant: ODD_TEXT,
          priority: 7,
        });
        await outbox.send(tx, topic, `unique ${round}`, { jobId: "u", unique: true });
        await outbox.send(tx, topic, `replacing ${round}`, { jobId: "r", replace: true });
        await outbox.send(tx, topic, `debounced ${round}`, { jobId: "d", debounceMs: 3_600_000 });
        await outbox.send(tx, topic, "expired", { expiresAt: new Date(1) });
        await outbox.send(tx, topic, "failing", {
          jobId: "f",
          retries: { attempts: 2, delayMsMin: 10, delayMsMax: 10 },
        });
      });
    }
    await delivered(topic.name);
    const runs: string[] = [];
    await using _ = await topic.work("shop", async (value, job) => {
      runs.push(`${value}, ${job.id}, ${job.priority}`);
      if (value === "failing") await fail();
    });

    await cluster.clock.advance("1 second");
    assert.deepEqual(runs.splice(0).sort(), [
      `deduplicated 1, ${ODD_TEXT}, 7`,
      "failing, f, 0",
      "failing, f, 0",
      "replacing 2, r, 0",
      "unique 1, u, 0",
    ]);
    await library.transaction(({ tx }) => outbox.send(tx, topic, "unique 3", { jobId: "u", unique: true }));
    await delivered(topic.name);
    await cluster.clock.advance("61 minutes");
    assert.deepEqual(runs, ["unique 3, u, 0", "debounced 2, d, 0"]);
  });

  test(`${name}: nothing is written without a transaction, or during or after its rollback`, async (context) => {
    const { library, topic } = await start(context, name);
    const sends: Promise<unknown>[] = [];
    let ended: SqlTransaction = library.outside;

    await assert.rejects(outbox.send(library.outside, topic, "outside"), {
      reason: "INVALID_SETTING",
      message: /not an open transaction of \w+.*; pass the/,
    });
    const rolledBack = library.transaction(({ tx }) => {
      ended = tx;
      // Postgres.js 3 may never answer a statement that overlaps a rollback.
      if (isPostgresJs3 && name.endsWith("Postgres.js")) return fail();
      sends.push(
        Promise.allSettled([
          outbox.send(tx, topic, "not awaited"),
          setImmediate().then(() => outbox.send(tx, topic, "during")),
        ]),
      );
      return fail();
    });
    await assert.rejects(rolledBack, /on purpose/);
    await Promise.all(sends);
    await assert.rejects(outbox.send(ended, topic, "after"));

    assert.equal((await outbox.status(pool)).pending, 0);
    // @ts-expect-error
    await assert.rejects(outbox.relay(quire, library.outside), /relay cannot use \w+; pass a Pool of pg/);
  });
}
