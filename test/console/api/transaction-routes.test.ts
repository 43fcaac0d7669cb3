import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransactionList } from "../../../src/client/index.ts";
import { startTransactionBroker } from "../../support/transaction-broker.ts";
import { TurnClock } from "../../support/turn-clock.ts";
import { until } from "../../support/until.ts";
import { serveApi } from "./harness.ts";

test("reads name the open transaction that holds them up, and pass over its records after the abort", async (t) => {
  const { quire, orders, open } = await startTransactionBroker(t);
  const clock = new TurnClock();
  const api = await serveApi(t, quire, {}, clock);
  await orders.send("first");
  const id = await open(Array(30).fill("aborted"), "billing");
  await orders.send("last");
  await until(
    async () => ((await quire.transactions().list()).open[0]?.openMs ?? 0) >= 1_000,
    "the transaction is old enough to be named",
  );

  const [search, record] = await clock.hurry(
    Promise.all([api.search("/topics/orders/records"), api.get("/topics/orders/records/0/31")]),
  );
  for (const answer of [search.end, record.json])
    assert.match(JSON.stringify(answer), new RegExp(`orders/0 wait for transaction ${id} of billing`));
  const listed = (await api.get("/transactions")).json as TransactionList;
  assert.deepEqual([listed.total, listed.open[0]?.id, listed.open[0]?.records], [1, id, 30]);
  assert.equal((await api.post("/transactions/none/abort", {})).status, 400);
  assert.deepEqual((await api.post(`/transactions/${id}/abort`, {})).json, { outcome: "aborted" });
  await quire.transactions().abort(await open(["aborted at the end"]));

  const found = async (query: string): Promise<string[]> =>
    (await api.search(`/topics/orders/records?${query}`)).records.map(({ value }) => value.preview);
  assert.deepEqual(await found("limit=3"), ["last", "first"], "blocks without records do not end a search backward");
  assert.deepEqual(await found("limit=3&from=earliest"), ["first", "last"]);
  assert.match(
    JSON.stringify((await api.get("/topics/orders/records/0/5")).json),
    /no record at offset 5; .* the transaction that wrote it was aborted/,
  );
});

test("the coordinators of transactions count as replicas, but not as a topic", async (t) => {
  const { quire, metrics, open } = await startTransactionBroker(t);
  await open(["a"]);
  const api = await serveApi(t, quire);
  await until(
    async () => JSON.stringify((await api.get("/cluster")).json).includes('"replicas":7'),
    "the broker reports the coordinators",
  );
  for (const path of ["/cluster", "/topics"])
    assert.doesNotMatch(JSON.stringify((await api.get(path)).json), /\$transactions/);
  const { topics, partitions } = await quire.cluster();
  assert.deepEqual({ topics, partitions }, { topics: 1, partitions: 1 });
  for (const name of [
    "quire_topic_log_bytes",
    "quire_topic_received_records_total",
    "quire_partition_log_bytes",
    "quire_partition_high_watermark",
  ] as const) {
    assert.equal(metrics.read(name).length, 1, name);
  }
});
