import assert from "node:assert/strict";
import { test } from "node:test";
import { Slots } from "../../../src/base/algorithms/slots.ts";
import { settle } from "../../support/fake-clock.ts";

test("tasks without a free slot get the released ones in the order of their requests", async () => {
  const slots = new Slots(2);
  assert.deepEqual([slots.acquire(), slots.acquire()], [undefined, undefined]);
  const served: number[] = [];
  for (const at of [1, 2]) void slots.acquire()?.then(() => served.push(at));
  await settle();
  assert.deepEqual(served, []);
  slots.release();
  await settle();
  assert.deepEqual(served, [1]);
  slots.release();
  await settle();
  assert.deepEqual(served, [1, 2]);
  slots.release();
  assert.equal(slots.acquire(), undefined, "a slot that no task waits for is free again");
});

test("tasks of several slots keep their order, one that exceeds all runs alone, and one of none never waits", async () => {
  const slots = new Slots(10);
  const served: number[] = [];
  assert.equal(slots.acquire(6), undefined);
  for (const count of [99, 3, 7]) void slots.acquire(count)?.then(() => served.push(count));
  assert.equal(slots.acquire(0), undefined);
  slots.release(6);
  await settle();
  assert.deepEqual(served, [99]);
  slots.release(99);
  await settle();
  assert.deepEqual(served, [99, 3, 7]);
});
