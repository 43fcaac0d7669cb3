import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import type pg from "pg";
import { Outbox } from "quiremq/outbox";
import { Guide } from "../../support/guide.ts";
import { PostgresServer, withoutPostgres } from "../../support/postgres-server.ts";
import { until } from "../../support/until.ts";
import { setUp, valuesOf } from "./set-up.ts";

const guide = new Guide("docs/build/outbox.md");

describe("the outbox guide", { skip: withoutPostgres }, () => {
  let server: PostgresServer;
  let pool: pg.Pool;

  before(async () => {
    server = await PostgresServer.start();
    pool = server.pool();
    await pool.query("CREATE TABLE orders (id integer PRIMARY KEY)");
  });
  after(() => server[Symbol.asyncDispose]());

  async function inTransaction(work: (client: pg.PoolClient) => Promise<void>): Promise<void> {
    const client = await pool.connect();
    try {
      await client.query("BEGIN");
      await work(client);
      await client.query("COMMIT");
    } finally {
      client.release(true);
    }
  }

  /** Starts a cluster, and a relay for an outbox with its own table. */
  async function startRelay(t: TestContext, table: string) {
    const stage = await setUp(t, guide, ["orders", "invoices"]);
    const outbox = new Outbox({ table });
    await outbox.install(pool);
    const relay = await outbox.relay(stage.quire, pool, { onError: () => {} });
    t.after(() => relay.close());
    return { ...stage, outbox };
  }

  const untilDelivered = (outbox: Outbox) => until(async () => (await outbox.status(pool)).pending === 0);
  const takeOrders = async () => (await pool.query("DELETE FROM orders RETURNING id")).rows;

  test("the first program commits a row together with its record", async (t) => {
    const { quire, run } = await setUp(t, guide, ["orders"]);
    const Pool = new Proxy(class {}, { construct: () => pool });
    const outbox = await run<Outbox>("outbox.relay(", {}, { imports: { pg: { Pool } }, result: "outbox" });
    await untilDelivered(outbox);
    assert.deepEqual([await takeOrders(), await valuesOf(quire, "orders")], [[{ id: 7 }], [{ id: 7 }]]);
  });

  // `npm run suite packages installed` tests the real Prisma, which is too large for a development dependency.
  test("a transaction in the shape of Prisma's commits a row together with its record", async (t) => {
    const { quire, outbox, run } = await startRelay(t, "prisma_outbox");
    const asPrisma = (client: pg.PoolClient) => ({
      order: {
        create: ({ data }: { data: { id: number } }) => client.query("INSERT INTO orders VALUES ($1)", [data.id]),
      },
      $queryRawUnsafe: async (text: string, ...values: unknown[]) => (await client.query(text, values)).rows,
    });
    const $transaction = (work: (tx: object) => Promise<void>) => inTransaction((client) => work(asPrisma(client)));
    await run("prisma.$transaction", { outbox, prisma: { $transaction } });
    await untilDelivered(outbox);
    assert.deepEqual([await takeOrders(), await valuesOf(quire, "orders")], [[{ id: 7 }], [{ id: 7 }]]);
  });

  test("a unique job that is sent twice waits once", async (t) => {
    const { invoices, outbox, note, notedAfter, run } = await startRelay(t, "job_outbox");
    await invoices.queue("billing").create();
    for (let round = 0; round < 2; round++) await inTransaction((tx) => run("invoice-7", { outbox, tx }));
    await untilDelivered(outbox);
    await invoices.work("billing", (value, job) => note(job.id, value));
    assert.deepEqual(await notedAfter("5 seconds"), [["invoice-7", { order: 7 }]]);
  });

  test("a record for a missing topic is printed and discarded", async (t) => {
    const { quire, outbox, noted, run } = await startRelay(t, "blocked_outbox");
    await inTransaction(async (tx) => void (await outbox.send(tx, quire.topic("missing"), 7)));
    await until(async () => (await outbox.status(pool)).undeliverable.length > 0);

    await run("outbox.discard(", { outbox, pool });

    assert.match(noted.join("\n"), /^missing,.*TOPIC_NOT_FOUND[^\n]*$/);
    assert.equal((await outbox.status(pool)).pending, 0);
  });

  test("every program of the page has run", () => guide.assertAllRun());
});
