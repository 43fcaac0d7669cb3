import assert from "node:assert/strict";
import { test } from "node:test";
import { StreamFilters } from "../../src/api/stream-filters.ts";
import { compileFilter } from "../../src/base/filters/compile-filter.ts";
import { fromStatus } from "../../src/wire/status.ts";
import { startEdge, startPair } from "./edge-fixture.ts";

const filter = { where: "region = 'eu'" };

test("a forwarded fetch keeps its filter, and the answer confirms it", async (context) => {
  const { asked, replicas } = await startPair(context);
  replicas[0]?.add(["a", "b"]);
  const { batches, nextOffset, isFiltered } = await asked.stubs.ask("FetchService.Fetch", { topic: "orders", filter });
  assert.deepEqual([batches, nextOffset, isFiltered], [[], 2, true]);
});

test("an invalid filter ends only its own subscription", async (context) => {
  const { stubs, view, lead } = await startEdge(context);
  view.addTopic("orders", 1);
  lead("orders", 0);
  const stream = stubs.open("FetchService.Subscribe");
  context.after(() => stream.call.cancel());
  const add = (where: string) => {
    stream.send({ add: { subscriptionId: 1, topic: "orders", position: { offset: 0 }, filter: { where } } });
    return stream.next();
  };
  assert.match(fromStatus((await add("a = ")).end.error).message, /^add.filter.where "a = " is incomplete/);
  assert.equal((await add("a = 1")).started.isFiltered, true);
});

test("the subscriptions of a stream share equal filters, and only those in use count towards the limit", () => {
  let inUse = [compileFilter({ key: "none" })];
  const filters = new StreamFilters(() => inUse);
  const compile = (key: number) =>
    filters.compile({ key: String(key), separator: "", where: "" }, "filter") ?? assert.fail();
  inUse = Array.from({ length: 100 }, (_, key) => compile(key));
  assert.equal(compile(7), inUse[7]);
  assert.throws(() => compile(100), { message: /limit of 100 different filters/ });
  inUse.pop();
  compile(100);
});
