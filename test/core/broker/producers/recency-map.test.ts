import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { plainHeader } from "../../../../src/base/records/record-batch.ts";
import { ProducerTable } from "../../../../src/core/broker/producers/producer-table.ts";
import { RecencyMap } from "../../../../src/core/broker/producers/recency-map.ts";
import * as fc from "../../../support/fast-check.ts";

test("the order is that of a Map whose moved keys are deleted and added again", async () => {
  const step = fc.tuple(fc.constantFrom("set", "setNewest", "setNewest", "delete", "clear"), fc.nat(4), fc.nat());
  const property = fc.property(fc.array(step, { minLength: 50 }), (steps) => {
    const [map, model] = [new RecencyMap<number, number>(), new Map<number, number>()];
    for (const [method, key, value] of steps) {
      map[method](key, value);
      if (method === "setNewest") model.delete(key);
      model[method === "setNewest" ? "set" : method](key, value);
      assert.deepEqual([[...map], map.size, map.get(key)], [[...model], model.size, model.get(key)]);
    }
  });
  await fc.assert(property, { seed: 1 });
});

test("producers that take turns leave no deleted entries in a Map", (t) => {
  const table = new ProducerTable();
  const deletions = t.mock.method(Map.prototype, "delete");
  for (const producerId of [1, 2, 3, 1, 2, 1])
    table.addBatch({ ...plainHeader(Buffer.alloc(1)), producerId }, offset(0));
  assert.deepEqual([deletions.mock.callCount(), [...table.entries()].map(([id]) => id)], [0, [3, 2, 1]]);
});
