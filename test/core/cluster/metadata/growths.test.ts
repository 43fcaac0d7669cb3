import assert from "node:assert/strict";
import { test } from "node:test";
import { growthsAfter, withFences } from "../../../../src/core/cluster/metadata/growths.ts";
import { FakeView } from "../../../support/fake-view.ts";

const topic = new FakeView(1).addTopic("orders", 2);

test("internal and read-only topics do not grow", () => {
  assert.throws(() => growthsAfter({ ...topic, name: "$groups" }, 4, { keepOrder: true }), /internal topic/);
  assert.throws(() => growthsAfter({ ...topic, isReadOnly: true }, 4, { keepOrder: true }), /read-only/);
});

test("a recorded fence belongs to one growth, and never rises", () => {
  const first = { from: 1, to: 2, fences: [5] };
  const recorded = [9, 7, 8].map((offset) => ({ to: 4, parent: 0, offset }));
  assert.deepEqual(withFences([first, { from: 2, to: 4, fences: [null, null] }], recorded), [
    first,
    { from: 2, to: 4, fences: [7, null] },
  ]);
});
