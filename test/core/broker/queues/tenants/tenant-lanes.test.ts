import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY } from "../../../../../src/core/broker/queues/dispatch/job-slots.js";
import { TenantLanes } from "../../../../../src/core/broker/queues/tenants/tenant-lanes.js";
import { Count, TenantLedger } from "../../../../../src/core/broker/queues/tenants/tenant-ledger.js";

test("the backlog of a tenant without permits leaves the look-ahead to the others, and keeps its order through a recall", () => {
  const ledger = new TenantLedger();
  const lanes = new TenantLanes(ledger, () => true);
  const backlog = 10_000;
  const run = (tenant: number): number | undefined => {
    ledger.adjust(tenant, Count.permits, 1);
    lanes.usePermits(tenant);
    const slot = lanes.take(0, false);
    lanes.begin(slot);
    return lanes.slots.offsets[slot];
  };
  for (let offset = 0; offset <= backlog; offset++) lanes.add(offset, 0, 0, 1, 0);

  while (lanes.widen()) lanes.sort((offset) => (offset < backlog ? 1 : 2));

  assert.equal(run(2), backlog);
  assert.equal(lanes.slots.size, 1_024);
  for (const permits of [5, 2_000]) {
    ledger.adjust(1, Count.permits, permits);
    lanes.usePermits(1);
    ledger.giveBack(1);
    assert.equal(lanes.take(0, false), EMPTY);
  }
  for (let offset = 0; offset < backlog; offset++) assert.equal(run(1), offset);
  assert.deepEqual([lanes.size, lanes.hasLines], [0, false]);
});
