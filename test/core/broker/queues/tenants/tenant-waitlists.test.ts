import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY } from "../../../../../src/core/broker/queues/dispatch/job-slots.ts";
import { Count, TenantLedger } from "../../../../../src/core/broker/queues/tenants/tenant-ledger.ts";
import { TenantWaitlists } from "../../../../../src/core/broker/queues/tenants/tenant-waitlists.ts";

test("the backlog of a tenant without permits leaves the look-ahead to the others, and keeps its order through a recall", () => {
  const ledger = new TenantLedger();
  const waitlists = new TenantWaitlists(ledger, () => true);
  const backlog = 10_000;
  const run = (tenant: number): number | undefined => {
    ledger.adjust(tenant, Count.permits, 1);
    waitlists.usePermits(tenant);
    const slot = waitlists.take(0, false);
    waitlists.begin(slot);
    return waitlists.slots.offsets[slot];
  };
  for (let offset = 0; offset <= backlog; offset++) waitlists.add(offset, 0, 0, 1, 0);

  while (waitlists.widen()) waitlists.sort((offset) => (offset < backlog ? 1 : 2));

  assert.equal(run(2), backlog);
  assert.equal(waitlists.slots.size, 1_024);
  for (const permits of [5, 2_000]) {
    ledger.adjust(1, Count.permits, permits);
    waitlists.usePermits(1);
    ledger.giveBack(1);
    assert.equal(waitlists.take(0, false), EMPTY);
  }
  for (let offset = 0; offset < backlog; offset++) assert.equal(run(1), offset);
  assert.deepEqual([waitlists.size, waitlists.hasBacklogs], [0, false]);
});
