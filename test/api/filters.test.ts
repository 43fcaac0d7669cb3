import assert from "node:assert/strict";
import { test } from "node:test";
import { StreamFilters } from "../../src/api/stream-filters.ts";
import { features } from "../../src/base/feature-level.ts";
import { compileFilter } from "../../src/base/filters/compile-filter.ts";
import { fromStatus } from "../../src/wire/status.ts";
import { startEdge, startPair } from "./edge-fixture.ts";

const filter = { where: "region = 'eu'" };

test("a forwarded fetch keeps its filter, and the answer confirms it", async (context) => {
  const { asked, leader, replicas } = await startPair(context);
  for (const { view } of [asked, leader]) view.featureLevel = features.filters.level;
  replicas[0]?.add(["a", "b"]);
  const { batches, nextOffset, isFiltered } = await asked.stubs.ask("FetchService.Fetch", { topic: "orders", filter });
  assert.deepEqual([batches, nextOffset, isFiltered], [[], 2, true]);
});

test("a filter is refused below its feature level, and an invalid one ends only its own subscription", async (context) => {
  const { stubs, view, lead } = await startEdge(context);
  view.addTopic("orders", 1);
  lead("orders", 0);
  await assert.rejects(stubs.ask("FetchService.Fetch", { topic: "orders", filter }), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });
  const member = stubs.open("GroupService.Join");
  member.send({ enter: { group: "billing", memberId: "a", topics: ["orders"], filter } });
  await member.endsWith("FEATURE_LEVEL_UNSUPPORTED");
  const stream = stubs.open("FetchService.Subscribe");
  context.after(() => stream.call.cancel());
  const add = (where: string) => {
    stream.send({ add: { subscriptionId: 1, topic: "orders", position: { offset: 0 }, filter: { where } } });
    return stream.next();
  };
  assert.equal(fromStatus((await add("a = 1")).end.error).reason, "FEATURE_LEVEL_UNSUPPORTED");
  view.featureLevel = features.filters.level;
  assert.match(fromStatus((await add("a = ")).end.error).message, /^add.filter.where "a = " is incomplete/);
  assert.equal((await add("a = 1")).started.isFiltered, true);
});

test("the subscriptions of a stream share equal filters, and only those in use count towards the limit", () => {
  let inUse = [compileFilter({ key: "none" })];
  const filters = new StreamFilters(() => inUse);
  const compile = (key: number) =>
    filters.compile({ key: String(key), separator: "", where: "" }, "filter", features.filters.level) ?? assert.fail();
  inUse = Array.from({ length: 100 }, (_, key) => compile(key));
  assert.equal(compile(7), inUse[7]);
  assert.throws(() => compile(100), { message: /limit of 100 different filters/ });
  inUse.pop();
  compile(100);
});
