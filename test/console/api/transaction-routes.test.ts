import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../../src/base/system-ports.js";
import type { TransactionList } from "../../../src/client/index.js";
import { until } from "../../support/stubs.js";
import { startTransactionBroker } from "../../support/transaction-broker.js";
import { serveApi } from "./harness.js";

/** Reads give up after 1.25 seconds instead of ten. */
const fastClock: typeof systemClock = Object.assign(Object.create(systemClock), { after: (ms: number, run: () => void) => systemClock.after(ms / 8, run) });

test("reads name the open transaction that holds them up, and pass over its records after the abort", async (t) => {
  const { quire, orders, open } = await startTransactionBroker(t);
  const [api, impatient] = [await serveApi(t, quire), await serveApi(t, quire, {}, fastClock)];
  await orders.send("first");
  const id = await open(Array(30).fill("aborted"), "billing");
  await orders.send("last");

  const [search, record] = await Promise.all([impatient.search("/topics/orders/records"), impatient.get("/topics/orders/records/0/31")]);
  for (const answer of [search.end, record.json]) assert.match(JSON.stringify(answer), new RegExp(`orders/0 wait for transaction ${id} of billing`));
  const listed = (await api.get("/transactions")).json as TransactionList;
  assert.deepEqual([listed.total, listed.open[0]?.id, listed.open[0]?.records], [1, id, 30]);
  assert.equal((await api.post("/transactions/none/abort", {})).status, 400);
  assert.deepEqual((await api.post(`/transactions/${id}/abort`, {})).json, { outcome: "aborted" });
  await quire.transactions().abort(await open(["aborted at the end"]));

  const found = async (query: string): Promise<string[]> => (await api.search(`/topics/orders/records?${query}`)).records.map(({ value }) => value.preview);
  assert.deepEqual(await found("limit=3"), ["last", "first"], "blocks without records do not end a search backward");
  assert.deepEqual(await found("limit=3&from=earliest"), ["first", "last"]);
  assert.match(JSON.stringify((await api.get("/topics/orders/records/0/5")).json), /no record at offset 5; .* the transaction that wrote it was aborted/);
});

test("the coordinators of transactions count as replicas, but not as a topic", async (t) => {
  const { quire, metrics, open } = await startTransactionBroker(t);
  await open(["a"]);
  const api = await serveApi(t, quire);
  await until(async () => JSON.stringify((await api.get("/cluster")).json).includes('"replicas":7'), "the broker reports the coordinators");
  for (const path of ["/cluster", "/topics"]) assert.doesNotMatch(JSON.stringify((await api.get(path)).json), /\$transactions/);
  const { topics, partitions } = await quire.cluster();
  assert.deepEqual({ topics, partitions }, { topics: 1, partitions: 1 });
  for (const name of ["quire_topic_log_bytes", "quire_topic_received_records_total", "quire_partition_log_bytes", "quire_partition_high_watermark"] as const) {
    assert.equal(metrics.read(name).length, 1, name);
  }
});
