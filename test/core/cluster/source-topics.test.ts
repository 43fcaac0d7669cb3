import assert from "node:assert/strict";
import { test } from "node:test";
import { SourceTopics } from "../../../src/core/cluster/source-topics.ts";

test("a name that is too long for a topic has no sources, however many it shows", () => {
  const sources = new SourceTopics();
  assert.deepEqual(sources.of("orders.a.dead.b.dead"), ["orders.a.dead", "orders"]);
  assert.equal(sources.of(`orders${".a.dead".repeat(4_000)}`).length, 0);
});
