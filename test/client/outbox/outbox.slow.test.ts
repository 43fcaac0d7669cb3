import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import type pg from "pg";
import { type Quire, QuireError } from "../../../src/client/index.ts";
import { Outbox } from "../../../src/client/outbox/index.ts";
import { startTestCluster, type TestCluster } from "../../../src/testing/index.ts";
import { PostgresServer, withoutPostgres as skip } from "../../support/postgres-server.ts";
import { until } from "../../support/until.ts";
import { CLOSE, LOAD, OPEN, PausingPool, Scene, type Step } from "./harness.ts";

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

test("names that are not plain identifiers, and a pool in place of a client, are refused", async () => {
  for (const table of ['a"; DROP TABLE b; --', "a'b", "a$outbox$", "a.b.c", "", "a\n", "x".repeat(49), 7 as never])
    assert.throws(() => new Outbox({ table }), { reason: "INVALID_SETTING" });
  const poolLike = { idleCount: 0, query: () => assert.fail("the pool was used") };
  await assert.rejects(new Outbox().send(poolLike, undefined as never, 1), /a pool would commit the record on its own/);
});

test("several processes can install an outbox in a schema at once, and a relay needs it", { skip }, async () => {
  const outbox = new Outbox({ table: "My-Shop.Order" });
  await pool.query('CREATE SCHEMA "My-Shop"');
  await assert.rejects(outbox.relay(quire, pool), /"My-Shop.Order_state" does not exist/);

  await Promise.all(Array.from({ length: 6 }, () => outbox.install(pool)));
  await outbox.install(pool);

  assert.deepEqual(await outbox.status(pool), { pending: 0, oldestPendingMs: 0, undeliverable: [] });
});

test("a transaction that commits late is not skipped", { skip }, async (context) => {
  const scene = await create(context);
  await scene.relay();

  await scene.commit(async (client) => {
    await scene.outbox.send(client, scene.topic, "late");
    await scene.write(["early"]);
    await scene.untilPending(0);
  });
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), ["early", "late"]);
});

test("serializable writers do not conflict, and their records are in the order of their commits", {
  skip,
}, async (context) => {
  const scene = await create(context);
  await scene.write(["first"]);
  await pool.query(`ANALYZE ${scene.name}`);
  const send = async (client: pg.PoolClient, value: string): Promise<void> => {
    await client.query("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
    await scene.outbox.send(client, scene.topic, value);
  };

  await scene.commit(async (outer) => {
    await send(outer, "written before, committed after");
    await scene.commit((inner) => send(inner, "committed before"));
  });
  await scene.relay();
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), ["first", "committed before", "written before, committed after"]);
});

test("job ids count within a delivery, across deliveries, and against direct sends", { skip }, async (context) => {
  const scene = await create(context, 5);
  const { outbox, topic } = scene;
  await topic.queue("shop").create();
  for (const jobId of ["a", "b", "c"]) await topic.send(jobId, { jobId, unique: true });
  await scene.commit(async (client) => {
    for (const jobId of ["a", "b", "c"]) await outbox.send(client, topic, "skipped", { jobId, unique: true });
    for (let version = 1; version <= 400; version++)
      await outbox.send(client, topic, version, { jobId: "d", replace: true });
  });

  await scene.relay({ recordsMax: 300 });
  await scene.untilPending(0);

  const values: unknown[] = [];
  await using _ = await topic.work("shop", (value) => values.push(value));
  await cluster.clock.advance("1 second");
  assert.deepEqual([values.sort(), scene.errors], [[400, "a", "b", "c"], []]);
});

const STEPS: Record<string, Step> = {
  "after it has drawn a ticket": { when: "before", statement: OPEN },
  "after it has opened a delivery": { when: "after", statement: OPEN },
  "before the commit in Quire": { when: "after", statement: LOAD },
  "between the commit in Quire and the update in SQL": { when: "before", statement: CLOSE },
  "after the update in SQL": { when: "after", statement: CLOSE },
};
for (const [where, step] of Object.entries(STEPS)) {
  test(`a relay that stops ${where} loses nothing, and repeats nothing when it wakes up`, { skip }, async (context) => {
    const scene = await create(context);
    const stale = new PausingPool(pool, step);
    await scene.write([1, 2]);
    await scene.relay({ pool: stale });
    await until(() => stale.isPaused);

    await scene.write([3]);
    const successor = await scene.relay();
    await scene.untilPending(0);
    assert.deepEqual(await scene.values(), [1, 2, 3]);
    await successor.close();
    await scene.write([4]);
    await stale.wake();
    await scene.untilPending(0);

    assert.deepEqual(await scene.values(), [1, 2, 3, 4]);
    assert.deepEqual(scene.errors, []);
  });
}

for (const isCommitted of [true, false]) {
  test(`a commit with an unknown outcome counts once, if it takes effect ${isCommitted ? "at once" : "only after its repetition"}`, {
    skip,
  }, async (context) => {
    const scene = await create(context);
    const client = await cluster.connect();
    const transaction = client.transaction.bind(client);
    const loaded = new PausingPool(pool, { when: "after", statement: LOAD });
    let commit = (): Promise<unknown> => assert.fail("no commit was held back");
    await scene.write([1, 2]);
    await scene.relay({ quire: client, pool: loaded });
    await until(() => loaded.isPaused);
    client.transaction = async (run) => {
      client.transaction = transaction;
      commit = () => transaction(run);
      if (isCommitted) await commit();
      throw new QuireError("WRITE_OUTCOME_UNKNOWN", "no answer");
    };

    loaded.resume();
    await scene.untilPending(0);

    await assert.rejects(commit(), { reason: "ALREADY_PROCESSED" });
    assert.deepEqual(await scene.values(), [1, 2]);
    assert.deepEqual(scene.errors.map(String), ["QuireError: no answer"]);
  });
}

test("a record for a missing topic holds up only its topic, and arrives once although a stale relay has it too", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const missing = quire.topic(`${scene.name}-missing`);
  await scene.write([1, 2]);
  await scene.write(["a", "b"], missing);
  await scene.write([3]);
  const stale = new PausingPool(pool, { when: "after", statement: LOAD });
  await scene.relay({ pool: stale });
  await until(() => stale.isPaused);

  const successor = await scene.relay({ retryMs: 50 });
  await scene.untilPending(2);
  const { undeliverable } = await scene.outbox.status(pool);
  assert.deepEqual(
    undeliverable.map(({ id, topic, error }) => [id, topic, error.split(":")[0]]),
    [["3", missing.name, "TOPIC_NOT_FOUND"]],
  );
  assert.match(String(scene.errors[0]), /record 3 of the outbox and the later ones for topic scene\d+-missing wait/);
  await successor.close();
  await missing.create();
  await stale.wake();
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), [1, 2, 3]);
  assert.deepEqual(await scene.values(missing), ["a", "b"]);
  assert.deepEqual((await scene.outbox.status(pool)).undeliverable, []);
});

test("a delivery that is committed but not closed is not repeated, even if Quire would now refuse one of its records", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const doomed = quire.topic(`${scene.name}-doomed`);
  await doomed.create();
  await scene.write([1]);
  await scene.write(["a"], doomed);
  const dead = new PausingPool(pool, { when: "before", statement: CLOSE });
  await scene.relay({ pool: dead });
  await until(() => dead.isPaused);
  await doomed.delete();

  await scene.relay({ quire: await cluster.connect() });
  await until(async () => scene.errors.length > 0 || (await scene.outbox.status(pool)).pending === 0);

  assert.deepEqual(await scene.values(), [1]);
  assert.deepEqual(scene.errors, []);
});

test("a record that is too large for its topic stays until it is discarded, and then its successors follow", {
  skip,
}, async (context) => {
  const scene = await create(context);
  await scene.topic.update({ settings: { batchBytesMax: 2_048 } });
  await scene.write([1, "x".repeat(5_000), 2]);
  await scene.relay({ quire: await cluster.connect(), retryMs: 3_600_000 });
  await until(() => scene.errors.length > 0);

  assert.equal((scene.errors[0] as QuireError).reason, "RECORD_TOO_LARGE");
  assert.deepEqual(await scene.values(), [1]);
  assert.equal(await scene.outbox.discard(pool, "3"), false);
  assert.equal(await scene.outbox.discard(pool, "2"), true);
  await scene.untilPending(0);
  assert.deepEqual(await scene.values(), [1, 2]);
});

test("an open delivery whose ticket topic was deleted is sent again, with a warning", { skip }, async (context) => {
  const scene = await create(context);
  const dead = new PausingPool(pool, { when: "after", statement: OPEN });
  await scene.write([1]);
  await scene.relay({ pool: dead });
  await until(() => dead.isPaused);
  for (const { name } of await quire.topics({ prefix: `outbox.${scene.name}.` })) await quire.topic(name).delete();

  await scene.relay({ quire: await cluster.connect() });
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), [1]);
  assert.match(String(scene.errors[0]), /may arrive twice/);
});

test("a relay that has started before the ticket topic was replaced draws tickets that its successor recognizes", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const dead = new PausingPool(pool, { when: "before", statement: CLOSE });
  await scene.relay({ pool: dead });
  await scene.replaceTicketTopic();
  await scene.write([1]);
  await until(() => dead.isPaused);

  await scene.relay();
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), [1]);
  assert.deepEqual(scene.errors, []);
});

test("a stale relay with a ticket of a replaced topic does not use up the ticket of another delivery", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const stale = new PausingPool(pool, { when: "after", statement: LOAD });
  const successor = new PausingPool(pool, { when: "after", statement: OPEN });
  await scene.write([1]);
  await scene.relay({ pool: stale });
  await until(() => stale.isPaused);
  await scene.replaceTicketTopic();
  await scene.write([2]);
  await scene.relay({ pool: successor });
  await until(() => successor.isPaused);

  await stale.wake();
  await successor.wake();
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), [1, 2]);
});

test("a relay that commits after its ticket topic was replaced does not use up the ticket of another delivery", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const client = await cluster.connect();
  const stale = new PausingPool(pool, { when: "after", statement: OPEN });
  const successor = new PausingPool(pool, { when: "after", statement: OPEN });
  await scene.write([1]);
  await scene.relay({ quire: client, pool: stale });
  await until(() => stale.isPaused);
  // The relay has checked the id of the topic when it begins its transaction.
  const transaction = client.transaction.bind(client);
  let commit: (() => void) | undefined;
  client.transaction = async (run, options) => {
    client.transaction = transaction;
    await new Promise<void>((resolve) => {
      commit = resolve;
    });
    return await transaction(run, options);
  };
  stale.resume();
  await until(() => commit !== undefined);
  await scene.replaceTicketTopic();
  await scene.write([2]);
  await scene.relay({ pool: successor, leaseMs: 60_000 });
  await until(() => successor.isPaused);

  commit?.();
  await stale.wake();
  await successor.wake();
  await scene.untilPending(0);

  assert.deepEqual(await scene.values(), [1, 1, 2]);
  assert.match(String(scene.errors[0]), /may arrive twice/);
});

test("a notification wakes the relay, also after its connection has broken, and the relay ends with its client", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const client = await cluster.connect();
  const own = server.pool({ max: 1, application_name: scene.name });
  // The relay would look again only after the test's patience has ended.
  const wakeless = { pollMs: 60_000, leaseMs: 3_600_000 };
  const relay = await scene.relay({ quire: client, pool: own, ...wakeless });
  const isIdle = async (): Promise<boolean> =>
    (
      await pool.query(
        "SELECT FROM pg_stat_activity WHERE application_name = $1 AND state = 'idle' AND query ~ 'DELETE|AS refused'",
        [scene.name],
      )
    ).rowCount === 1;
  const deliver = async (value: number): Promise<void> => {
    await until(isIdle);
    await scene.write([value]);
    await scene.untilPending(0);
  };

  await deliver(1);
  await pool.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1", [scene.name]);
  await until(() => scene.errors.length > 0);
  await deliver(2);
  await client.close();

  await until(() => own.totalCount === 0);
  assert.equal(relay.isActive, false);
  const { rows } = await pool.query(
    `SELECT max(delivered_at - created_at) < interval '30 seconds' AS woken FROM ${scene.name}`,
  );
  assert.deepEqual(rows, [{ woken: true }]);
});

test("without notifications the relay polls, and it deletes only records that were delivered long enough ago", {
  skip,
}, async (context) => {
  const scene = await create(context);
  const quiet = new Outbox({ table: scene.name, notify: false });
  const first = await scene.relay();
  for (const value of [1, 2]) await scene.commit((client) => quiet.send(client, scene.topic, value));
  await scene.untilPending(0);
  await first.close();
  await scene.write([3], quire.topic("never-created"));
  await pool.query(
    `UPDATE ${scene.name} SET created_at = created_at - interval '2 days', delivered_at = delivered_at - interval '2 days' WHERE id <> 2`,
  );

  await scene.relay();

  const ids = async (): Promise<string[]> =>
    (await pool.query(`SELECT id FROM ${scene.name} ORDER BY id`)).rows.map(({ id }) => id);
  await until(async () => (await ids()).length < 3);
  assert.deepEqual(await ids(), ["2", "3"]);
});

test("concurrent writers, competing relays, broken connections and a dead broker leave each account's records equal to its ledger", {
  skip,
}, async (context) => {
  const replicated = await startTestCluster({ seed: 1 });
  const clients = [await replicated.connect(), await replicated.connect(), await replicated.connect()] as const;
  const scene = await Scene.create(context, clients[0], pool, 3);
  const accounts = ["a", "b", "c", "d"];
  await pool.query("CREATE TABLE ledger (account text PRIMARY KEY, entries text[] NOT NULL DEFAULT '{}')");
  await pool.query("INSERT INTO ledger SELECT unnest($1::text[])", [accounts]);
  const relays = server.pool({ application_name: "relays" });
  // Leases that expire in the middle of deliveries make the relays compete.
  for (const client of clients) await scene.relay({ quire: client, pool: relays, leaseMs: 100, recordsMax: 25 });
  context.after(() => replicated.stop());
  const faults = new Map<number, () => unknown>([[30, () => replicated.kill(2)]]);
  for (const at of [10, 20, 40])
    faults.set(at, () =>
      pool.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'relays'"),
    );
  const write = async (writer: number): Promise<void> => {
    for (let at = 0; at < 50; at++) {
      const [account, entry] = [accounts[(writer * at) % accounts.length], `w${writer}-${at}`];
      // The record is written before the lock of its account is taken, so the order of the ids is not that of the
      // ledger.
      const run = async (client: pg.PoolClient): Promise<void> => {
        await scene.outbox.send(client, scene.topic, entry, { key: account });
        await client.query("UPDATE ledger SET entries = entries || $2::text WHERE account = $1", [account, entry]);
      };
      await scene.commit(run, at % 7 === 3 ? "ROLLBACK" : "COMMIT");
      if (writer > 0 || !faults.has(at)) continue;
      await until(
        async () =>
          (
            await pool.query(
              `SELECT FROM ${scene.name}_state WHERE record_ids IS NOT NULL OR NOT EXISTS (SELECT FROM ${scene.name} WHERE delivered_at IS NULL)`,
            )
          ).rowCount === 1,
      );
      await faults.get(at)?.();
    }
  };

  await Promise.all([0, 1, 2, 3, 4, 5].map(write));
  await scene.untilPending(0);

  const received: Record<string, unknown[]> = Object.fromEntries(accounts.map((account) => [account, []]));
  for await (const { key = "", value } of scene.topic.read({ to: "latest" })) received[key]?.push(value);
  const { rows } = await pool.query("SELECT account, entries FROM ledger");
  assert.deepEqual(received, Object.fromEntries(rows.map(({ account, entries }) => [account, entries])));
  assert.equal(Object.values(received).flat().length, 6 * 43);
});
