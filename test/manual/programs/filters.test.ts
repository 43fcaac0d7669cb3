import assert from "node:assert/strict";
import { test } from "node:test";
import { Guide } from "../../support/guide.ts";
import { setUp } from "./set-up.ts";

const guide = new Guide("docs/build/filters.md");

test("a reader and a consumer receive only the record whose key and headers match", async (t) => {
  const { orders, notedAfter, run } = await setUp(t, guide, ["orders"]);
  await orders.send("other key", { key: "shop.us.ny", headers: { channel: "web", amount: "250" } });
  await orders.send("too small", { key: "shop.eu.de", headers: { channel: "web", amount: "99" } });
  await run("large-eu-orders");
  assert.deepEqual(await notedAfter("5 seconds"), [[2, { id: 7 }], { id: 7 }]);
});

test("only matching records become jobs", async (t) => {
  const { orders, notedAfter, run } = await setUp(t, guide, ["orders"]);
  await run("eu-invoices");
  for (const key of ["shop.us.ny", "shop.eu.de"]) await orders.send(key, { key });
  assert.deepEqual(await notedAfter(), ["shop.eu.de"]);
  assert.equal((await orders.queue("eu-invoices").describe()).totals.skipped, 1);
});

test("every program of the page has run", () => guide.assertAllRun());
