import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemoryMetrics } from "../support/memory-metrics.ts";
import { refusal } from "../support/refusals.ts";
import { until } from "../support/stubs.ts";
import { startEdge, startPair } from "./edge-fixture.ts";
import { message, results } from "./produce-messages.ts";

const refused = (metrics: MemoryMetrics, reason: string): number =>
  metrics.count("quire_requests_refused_total", { reason });

test("a refused call counts once, by its reason", async (context) => {
  const { stubs, metrics } = await startEdge(context);
  await refusal("TOPIC_NOT_FOUND", () => stubs.ask("AdminService.GetTopic", { name: "orders" }));
  assert.equal(refused(metrics, "TOPIC_NOT_FOUND"), 1);
  await refusal("TOPIC_NOT_FOUND", () =>
    stubs.ask("ProduceService.Append", { topic: "orders", records: [{ value: Buffer.from("a") }] }),
  );
  assert.equal(refused(metrics, "TOPIC_NOT_FOUND"), 2, "the refusal of the only part is that of the call");
});

test("each refused part of an accepted request counts", async (context) => {
  const { view, lead, stubs, metrics } = await startEdge(context);
  view.addTopic("orders");
  lead("orders", 0);
  const queries = [0, 7, 8].map((partition) => ({ topic: "orders", partition, position: { named: 1 } }));
  await stubs.ask("FetchService.ListOffsets", { queries });
  assert.equal(refused(metrics, "PARTITION_NOT_FOUND"), 2);
});

test("a produce stream counts its refused batches, and measures the others", async (context) => {
  const { view, lead, stubs, metrics, clock } = await startEdge(context);
  view.addTopic("orders");
  const replica = lead("orders", 0);
  replica.commitsAtOnce = false;
  clock.speed = 0;
  const stream = stubs.open("ProduceService.Produce");
  stream.send({
    batches: [
      message(1, ["a"]),
      message(2, ["b"], { acks: 99 }),
      message(3, ["c"], { partition: 7 }),
      message(4, ["d"]),
    ],
  });
  await stream.until(() => replica.proposals > 0);
  clock.advance(250);
  replica.commitsAtOnce = true;
  replica.commitAll();
  await results(stream, 4);
  assert.equal(refused(metrics, "INVALID_FIELD"), 1);
  assert.equal(refused(metrics, "PARTITION_NOT_FOUND"), 1);
  assert.deepEqual(metrics.recorded("quire_produce_duration_seconds", {}), [0.25, 0.25]);
  stream.call.end();
  await stream.endsWith("ok");
});

test("a call that its client cancels is not a refusal", async (context) => {
  const { view, lead, stubs, metrics } = await startEdge(context);
  view.addTopic("orders");
  lead("orders", 0);
  const cancel = new AbortController();
  const waiting = stubs.ask(
    "FetchService.Fetch",
    { topic: "orders", partition: 0, offset: 0, maxWaitMs: 60_000 },
    { signal: cancel.signal },
  );
  const stream = stubs.open("FetchService.Subscribe");
  await until(() => metrics.read("quire_client_streams").some(({ value }) => value === 1), "the stream is open");
  cancel.abort();
  stream.call.cancel();
  await refusal("CANCELLED", () => waiting);
  await until(() => metrics.read("quire_client_streams").every(({ value }) => value === 0), "the stream has ended");
  assert.equal(refused(metrics, "CANCELLED"), 0);
});

test("a forwarded request counts on the broker that the client has asked", async (context) => {
  const { asked, leader } = await startPair(context);
  await asked.stubs.ask("ProduceService.Append", {
    topic: "orders",
    partition: 0,
    records: [{ value: Buffer.from("a") }],
  });
  await refusal("OFFSET_OUT_OF_RANGE", () =>
    asked.stubs.ask("FetchService.Fetch", { topic: "orders", partition: 0, offset: 9 }),
  );
  assert.equal(refused(asked.metrics, "OFFSET_OUT_OF_RANGE"), 1);
  assert.equal(refused(leader.metrics, "OFFSET_OUT_OF_RANGE"), 0);
});

test("a broker counts the connections and streams of its clients", async (context) => {
  const { stubs, metrics } = await startEdge(context);
  assert.deepEqual(metrics.read("quire_client_connections"), [{ value: 0, labels: {} }]);
  const stream = stubs.open("FetchService.Subscribe");
  await until(() => metrics.read("quire_client_streams").length > 0, "the stream is open");
  assert.deepEqual(metrics.read("quire_client_streams"), [
    { value: 1, labels: { method: "/quire.v1.FetchService/Subscribe" } },
  ]);
  assert.deepEqual(metrics.read("quire_client_connections"), [{ value: 1, labels: {} }]);
  stream.call.cancel();
  stubs.close();
  await until(() => metrics.read("quire_client_connections")[0]?.value === 0, "the connection is closed");
});
