import assert from "node:assert/strict";
import { test } from "node:test";
import type { Topic } from "quiremq";
import { z } from "zod";
import { Guide } from "../../support/guide.ts";
import { setUp, valuesOf } from "./set-up.ts";

const guide = new Guide("docs/build/schemas.md");

test("a reader applies the schema's default and its conversion, and an invalid value is not sent", async (t) => {
  const { quire, notedAfter, run } = await setUp(t, guide);
  const orders = await run<Topic<unknown>>("const Order", {}, { result: "orders" });
  await assert.rejects(orders.send({ id: "a8", cents: -1, placed: new Date() }), { reason: "SCHEMA_VIOLATION" });

  const [stored, ...others] = (await valuesOf(quire, "shop.orders")) as [{ placed: string }];
  assert.deepEqual([stored, others], [{ id: "a7", cents: 1250, placed: stored.placed }, []]);
  assert.deepEqual(await notedAfter("5 seconds"), [["EUR", new Date(stored.placed).getFullYear()]]);
});

test("a record of version 1 is read with cents", async (t) => {
  const { quire, run } = await setUp(t, guide);
  await quire.topic("shop.orders").create();
  await quire.topic("shop.orders", { schema: z.object({ euros: z.number() }), version: 1 }).send({ euros: 12.5 });
  const Order = z.object({ cents: z.int() });
  const orders = await run<Topic<unknown>>("upgrade:", { Order }, { result: "orders" });
  await orders.send({ cents: 7 });

  const values = [];
  for await (const { value } of orders.read({ to: "latest" })) values.push(value);
  assert.deepEqual(values, [{ cents: 1250 }, { cents: 7 }]);
});

test("registering the same schema again returns the existing version", async (t) => {
  const { run } = await setUp(t, guide);
  const register = () => run("toJSONSchema", { z }, { result: "version" });
  assert.deepEqual([await register(), await register()], [1, 1]);
});

test("every program of the page has run", () => guide.assertAllRun());
