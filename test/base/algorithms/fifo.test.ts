import assert from "node:assert/strict";
import { test } from "node:test";
import { Fifo } from "../../../src/base/algorithms/fifo.ts";
import * as fc from "../../support/fast-check.ts";

test("a queue behaves like an array", async () => {
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.nat(1_000) },
    { weight: 2, arbitrary: fc.constantFrom("shift", "shift", "pop", "clear") },
  );
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 300 }), (steps) => {
      const queue = new Fifo<number>();
      const model: number[] = [];
      for (const what of steps) {
        if (typeof what === "number") {
          for (const each of [queue, model]) each[what % 4 === 0 ? "unshift" : "push"](what);
        } else if (what === "clear") {
          queue.clear();
          model.length = 0;
        } else assert.equal(queue[what](), model[what]());
        assert.equal(queue.size, model.length);
        assert.deepEqual(queue.toArray(), model);
        assert.deepEqual(
          Array.from({ length: model.length + 2 }, (_, at) => queue.at(at - 1)),
          [undefined, ...model, undefined],
        );
      }
    }),
  );
});
