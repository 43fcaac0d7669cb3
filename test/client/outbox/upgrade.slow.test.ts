import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Outbox } from "../../../src/client/outbox/index.ts";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { PostgresServer, withoutPostgres } from "../../support/postgres-server.ts";
import { type ReleasedVersion, releasedVersion } from "../../support/released-version.ts";
import { until } from "../../support/until.ts";

const released = releasedVersion("0.2.0");
const skip = withoutPostgres || (typeof released === "string" && released);

test("a relay of 0.2.0 holds back records with ids or retries, and today's relay delivers them from the same table", {
  skip,
}, async () => {
  const url = pathToFileURL((released as ReleasedVersion).client);
  const oldClient = (await import(url.href)) as typeof import("../../../src/client/index.ts");
  const oldModule = (await import(new URL("../outbox/index.js", url).href)) as { Outbox: typeof Outbox };
  await using server = await PostgresServer.start();
  await using cluster = await InProcessCluster.start({ brokers: 1 });
  await using oldQuire = await oldClient.connect({ brokers: cluster.addresses });
  const [quire, pool, outbox, oldOutbox] = [
    await cluster.connect(),
    server.pool(),
    new Outbox(),
    new oldModule.Outbox(),
  ];
  const [ids, retries] = [quire.topic<string>("ids"), quire.topic<string>("retries")];
  await Promise.all([oldOutbox.install(pool), ids.create({ partitions: 1 }), retries.create({ partitions: 1 })]);
  const client = await pool.connect();
  await outbox.send(client, ids, "before", { priority: 1 });
  await outbox.send(client, ids, "with an id", { jobId: "a", headers: { shop: "north" } });
  await oldOutbox.send(client, oldQuire.topic("ids"), "behind");
  await outbox.send(client, retries, "with retries", { retries: { attempts: 1 } });
  client.release();
  const options = { pollMs: 20, retryMs: 3_600_000, onError: () => {} };

  await using oldRelay = await oldOutbox.relay(oldQuire, pool, options);
  await until(async () => (await outbox.status(pool)).undeliverable.length === 2);
  await oldRelay.close();
  const { pending, undeliverable } = await outbox.status(pool);
  assert.equal(pending, 3);
  for (const { error } of undeliverable) assert.match(error, /the column headers must be a list of pairs/);

  await pool.query("UPDATE quire_outbox SET retry_at = now() WHERE retry_at IS NOT NULL");
  await using _relay = await outbox.relay(quire, pool, options);
  const jobs = new Map<number, unknown>();
  await using _worker = await ids.work("shop", (value, job) =>
    jobs.set(job.offset, [value, job.priority, job.id, job.headers.length]),
  );
  await until(async () => jobs.size === 3 && (await outbox.status(pool)).pending === 0);
  assert.deepEqual(Object.fromEntries(jobs), {
    0: ["before", 1, undefined, 0],
    1: ["with an id", 0, "a", 1],
    2: ["behind", 0, undefined, 0],
  });
});
