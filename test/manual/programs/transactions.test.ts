import assert from "node:assert/strict";
import { test } from "node:test";
import { Guide } from "../../support/guide.ts";
import { setUp, valuesOf } from "./set-up.ts";

const guide = new Guide("docs/build/transactions.md");

const TOPICS = ["orders", "invoices", "parcels"];
const order = { customer: "ada" };

test("a transaction, a consumer and a worker each commit their output once", async (t) => {
  const { cluster, quire, run } = await setUp(t, guide, TOPICS);
  await run("quire.transaction(", { order, invoiceOf: () => "invoice", parcelOf: () => "parcel" });
  await cluster.clock.advance("5 seconds");

  const written = await Promise.all(TOPICS.map((topic) => valuesOf(quire, topic)));
  assert.deepEqual(written, [[order], ["invoice", "invoice"], ["parcel"]]);
});

test("the order is not written if its invoice fails", async (t) => {
  const { quire, run } = await setUp(t, guide, TOPICS);
  await assert.rejects(run("quire.transaction(", { order, invoiceOf: () => assert.fail("no price") }), /no price/);
  assert.deepEqual(await valuesOf(quire, "orders"), []);
});

test("every program of the page has run", () => guide.assertAllRun());
