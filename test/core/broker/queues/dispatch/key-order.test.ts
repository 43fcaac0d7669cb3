import assert from "node:assert/strict";
import { test } from "node:test";
import { JobSlots } from "../../../../../src/core/broker/queues/dispatch/job-slots.ts";
import { KeyOrder, UNKNOWN } from "../../../../../src/core/broker/queues/dispatch/key-order.ts";
import * as fc from "../../../../support/fast-check.ts";

/** The keys 1 to 6 are their own fingerprints, and have two hashes. */
const hashOf = (key: number): number => 1 + (key % 2);
const key = fc.integer({ min: 1, max: 6 });
const action = fc.record({ kind: fc.constantFrom("known", "unknown", "finish", "answer"), key, choice: fc.nat() });

test("the jobs of a key pass one by one in their order, and wait for no other key once all questions are answered", async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(key), fc.array(action, { maxLength: 60, size: "max" }), (inherited, actions) => {
      const slots = new JobSlots();
      const keys = [...inherited];
      const holders = new Set(keys.keys());
      const unfinished = new Set(holders);
      const firstOf = (wanted: number | undefined): number | undefined =>
        [...unfinished].find((offset) => keys[offset] === wanted);
      const order = new KeyOrder(slots, (slot) => {
        const offset = slots.offsets[slot] as number;
        assert.equal(offset, firstOf(keys[offset]));
        holders.add(offset);
        slots.delete(slot);
      });
      const answer = (offset: number | undefined): void =>
        void (offset !== undefined && order.identify(offset, keys[offset] as number));
      const finish = (offset: number | undefined): void => {
        if (offset === undefined) return;
        holders.delete(offset);
        unfinished.delete(offset);
        order.free(hashOf(keys[offset] as number), offset);
      };
      keys.forEach((each, offset) => order.hold(hashOf(each), offset));

      for (const { kind, key: each, choice } of actions) {
        if (kind === "finish") finish([...holders][choice % holders.size]);
        else if (kind === "answer") answer(order.asked.list(0, 100)[choice % order.asked.size]);
        else {
          const slot = slots.create(keys.length, 0, hashOf(each), 0);
          unfinished.add(keys.push(each) - 1);
          order.setFingerprint(slot, kind === "known" ? each : UNKNOWN);
          order.admit(slot);
        }
      }
      while (order.asked.size > 0) answer(order.asked.next(0));

      assert.deepEqual(holders, new Set([...unfinished].map((offset) => firstOf(keys[offset]))));
      while (holders.size > 0) finish([...holders][0]);
      assert.deepEqual([unfinished.size, order.size, order.asked.size, slots.size], [0, 0, 0, 0]);
    }),
    { numRuns: 500 },
  );
});
