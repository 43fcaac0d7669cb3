import assert from "node:assert/strict";
import { test } from "node:test";
import { Arrivals } from "../../../../../src/core/broker/queues/dispatch/arrivals.ts";
import { JobSlots } from "../../../../../src/core/broker/queues/dispatch/job-slots.ts";
import * as fc from "../../../../support/fast-check.ts";

function createArrivals() {
  const slots = new JobSlots();
  const arrivals = new Arrivals(slots);
  const push = (offset: number, tenant: number): void => arrivals.push(slots.create(offset, 0, 0, tenant));
  const shift = (): { offset: number; tenant: number } => {
    arrivals.sort();
    const slot = arrivals.shift();
    const job = { offset: slots.offsets[slot] as number, tenant: slots.tenants[slot] as number };
    slots.delete(slot);
    return job;
  };
  return { arrivals, push, shift };
}

test("every job leaves once, and in the order of its tenant", async () => {
  const rounds = fc.array(
    fc.record({ tenants: fc.constantFrom(1, 7, 300, 5_000), added: fc.nat(3_000), taken: fc.nat(3_000) }),
  );
  await fc.assert(
    fc.property(rounds, (given) => {
      const { arrivals, push, shift } = createArrivals();
      const waiting = Array.from({ length: 5_000 }, (): number[] => []);
      let next = 0;
      for (const { tenants, added, taken } of [...given, { tenants: 1, added: 0, taken: Number.POSITIVE_INFINITY }]) {
        for (const end = next + added; next < end; next++) {
          push(next, next % tenants);
          waiting[next % tenants]?.push(next);
        }
        for (let left = Math.min(taken, arrivals.size); left > 0; left--) {
          const { offset, tenant } = shift();
          assert.equal(offset, waiting[tenant]?.shift());
        }
      }
      assert.deepEqual(waiting.flat(), []);
    }),
    { seed: 1, numRuns: 30 },
  );
});

test("the jobs of 10,000 evenly used keys keep their order", () => {
  const { push, shift } = createArrivals();
  for (let offset = 0; offset < 60_000; offset++) push(offset, offset % 10_000);
  for (let offset = 0; offset < 60_000; offset++) assert.equal(shift().offset, offset);
});

test("backlogs keep every second turn while single jobs arrive without end", () => {
  const { push, shift } = createArrivals();
  for (let offset = 0; offset < 5_000; offset++) push(offset, offset % 20);
  let ofBacklogs = 0;
  for (let offset = 5_000; offset < 6_000; offset++) {
    push(offset, offset);
    if (shift().offset < 5_000) ofBacklogs += 1;
  }
  assert.ok(ofBacklogs >= 500 && ofBacklogs < 600, `${ofBacklogs} of 1,000`);
});

test("a single job passes the backlog of the only tenant, however long that is", () => {
  const { push, shift } = createArrivals();
  for (let offset = 0; offset < 100_000; offset++) push(offset, 1);
  assert.equal(shift().offset, 0);
  push(100_000, 2);
  const next = Array.from({ length: 10 }, () => shift().offset);
  assert.ok(next.includes(100_000), String(next));
  assert.deepEqual(
    next.filter((offset) => offset < 100_000),
    [1, 2, 3, 4, 5, 6, 7, 8, 9],
  );
});
