import assert from "node:assert/strict";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { ReadableSpan } from "@opentelemetry/sdk-trace-node";
import type { Quire } from "quiremq";
import { removeOpenTelemetry } from "../../client/tracing/harness.ts";
import { Guide } from "../../support/guide.ts";
import { until } from "../../support/until.ts";
import { MINUTE_MS, setUp, valuesOf } from "./set-up.ts";
import { startWithToken } from "./with-token.ts";

const guide = new Guide("docs/build/typescript.md");

test("the first programs create a topic, and send one record and then many", async (t) => {
  const { quire, run } = await setUp(t, guide);
  await run("interface Order");
  const orders = quire.topic("orders");
  assert.equal((await orders.describe()).partitions, 6);

  const sent = await run<{ partition: number; offset: number }>(
    "const { partition, offset }",
    { orders },
    { result: "{ partition, offset }" },
  );
  await run("sendAll", { orders, newOrders: [2, 3].map((id) => ({ id, customer: "ada" })) });

  const records = [];
  for await (const { partition, offset, key, value, headers } of orders.read({ to: "latest" }))
    records.push([partition, offset, key, value, headers.map((header) => `${header.key}: ${header.value}`)]);
  assert.deepEqual(records, [
    [sent.partition, sent.offset, "ada", { id: 1, customer: "ada" }, ["source: web"]],
    [sent.partition, 1, "ada", { id: 2, customer: "ada" }, []],
    [sent.partition, 2, "ada", { id: 3, customer: "ada" }, []],
  ]);
});

for (const text of ["consumer.done", "consumeEach"]) {
  test(`the program with ${text} bills the records in order, and ends with its client`, async (t) => {
    const { orders, noted, note, run, runUntilClosed } = await setUp(t, guide, ["orders"]);
    await orders.sendAll([1, 2, 3]);
    await runUntilClosed(run(text, { bill: note }), () => until(() => noted.length >= 3));
    assert.deepEqual(noted, [1, 2, 3]);
  });
}

test("a record becomes a dead letter after five attempts, and the consumer continues", async (t) => {
  const { quire, orders, note, notedAfter, run } = await setUp(t, guide, ["orders"]);
  await orders.sendAll(["bad", "good"]);
  function bill(order: string): void {
    note(order);
    assert.equal(order, "good");
  }
  await run("deadLetter", { bill });

  assert.deepEqual(await notedAfter("1 minute"), [...Array(5).fill("bad"), "good"]);
  assert.deepEqual(await valuesOf(quire, "orders.dead"), ["bad"]);
});

test("a reader prints the records of the last hour, and ends", async (t) => {
  const { orders, noted, run } = await setUp(t, guide, ["orders"]);
  await orders.send("old", { key: "ada", timestampMs: Date.now() - 90 * MINUTE_MS });
  await orders.send("new", { key: "bob", timestampMs: Date.now() - 30 * MINUTE_MS });
  await run("anHourAgo");
  assert.deepEqual(noted, [["bob", "new"]]);
});

test("a table has earlier records and its own writes, and reports changes", async (t) => {
  const { quire, noted, run } = await setUp(t, guide);
  const topic = quire.topic("prices");
  await topic.create({ settings: { cleanup: "compact" } });
  await topic.send(3, { key: "coffee" });
  await topic.send(2, { key: "milk" });

  const entries = await run(".table()", {}, { result: "Object.fromEntries(prices.entries())" });

  assert.deepEqual(entries, { milk: 2, tea: 4 });
  assert.deepEqual(noted, [
    ["set", "tea", 4],
    ["delete", "coffee", undefined],
  ]);
});

test("the probe answers 200 while the client is connected and 503 while it is not, and closes with it", async (t) => {
  const { cluster, quire, run, runUntilClosed } = await setUp(t, guide);
  let probe: Server | undefined;
  t.after(() => probe?.close());
  function keepServer(listener: RequestListener): Server {
    probe = createServer(listener);
    return probe;
  }
  const status = async (): Promise<number> =>
    (await fetch(`http://127.0.0.1:${(probe?.address() as AddressInfo | undefined)?.port}`, { method: "HEAD" })).status;
  const options = { imports: { createServer: keepServer }, replace: { "listen(8080)": 'listen(0, "127.0.0.1")' } };

  await runUntilClosed(run("closeOnSignal", { quire }, options), async () => {
    await until(() => probe?.listening === true);
    assert.equal(await status(), 200);
    cluster.kill(1);
    await cluster.clock.advance("10 seconds");
    assert.equal(await status(), 503);
  });
  assert.equal(probe?.listening, false);
});

test("a client logs in with a token over TLS", async (t) => {
  const { names, brokers } = await startWithToken(t, "billing");
  const quire = await guide.run<Quire>("QUIRE_TOKEN", { ...names, brokers }, { result: "quire" });
  assert.equal((await quire.security.caller()).user, "billing");
});

test("a send prints its span", async (t) => {
  const { run } = await setUp(t, guide, ["orders"]);
  t.after(removeOpenTelemetry);
  const dir = t.mock.method(console, "dir", () => {});
  await run("NodeTracerProvider");
  assert.deepEqual(
    dir.mock.calls.map(({ arguments: [span] }) => (span as ReadableSpan).name),
    ["send orders"],
  );
});

test("every program of the page has run", () => guide.assertAllRun());
