import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../../src/base/limits.ts";
import { missingStartOffsets } from "../../../../src/core/broker/groups/missing-start-offsets.ts";
import { FakeView } from "../../../support/fake-view.ts";

const view = new FakeView(1);
for (const name of ["orders.eu", "orders.us", "audit"]) view.addTopic(name);

/** Returns the names of the topics, and the marks. */
function missing(
  begun: readonly string[],
  subscription: { topics?: string[]; pattern?: string },
): [string[], readonly string[]] {
  const { topics, marks } = missingStartOffsets(
    { topics: begun },
    { topics: [], pattern: "", ...subscription },
    view.topics(),
  );
  return [topics.map(({ name }) => name), marks];
}

test("a topic that the group has read needs no start offsets", () => {
  assert.deepEqual(missing([], { topics: ["audit", "orders.eu"] }), [
    ["audit", "orders.eu"],
    ["audit", "orders.eu"],
  ]);
  assert.deepEqual(missing(["audit"], { topics: ["audit", "orders.eu"] }), [["orders.eu"], ["orders.eu"]]);
  assert.deepEqual(missing(["orders.*"], { topics: ["orders.eu"] }), [[], []]);
});

test("a pattern needs start offsets once, because topics that match later were created later", () => {
  assert.deepEqual(missing(["orders.eu"], { pattern: "orders.*" }), [["orders.us"], ["orders.*"]]);
  assert.deepEqual(missing(["orders.*"], { pattern: "orders.*" }), [[], []]);
  assert.deepEqual(missing(["orders.*"], { pattern: "*" }), [["audit"], ["*"]]);
  assert.deepEqual(missing([], { pattern: "nothing.*" }), [[], ["nothing.*"]]);
});

test("a full list of topics counts as complete", () => {
  const full = Array.from({ length: limits.topicsPerSubscription }, (_, at) => `t${at}`);
  assert.deepEqual(missing(full, { topics: ["audit"] }), [[], []]);
});
