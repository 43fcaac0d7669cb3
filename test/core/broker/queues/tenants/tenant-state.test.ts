import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader, ByteWriter } from "../../../../../src/core/broker/formats/bytes.ts";
import { GroupState } from "../../../../../src/core/broker/queues/state/group-state.ts";
import { GroupSteps } from "../../../../../src/core/broker/queues/state/group-steps.ts";
import type { GroupStep } from "../../../../../src/core/broker/queues/state/queue-steps.ts";

const apply = (group: GroupState, step: GroupStep): unknown =>
  new GroupSteps(group, { term: 1, timeMs: 0, nextOffset: 999, observer: undefined }).apply(step);

test("a snapshot keeps the tenants of leases, their starts and their longest pauses, until a sweep", () => {
  const original = new GroupState(false, 0);
  const offsets = Array.from({ length: 500 }, (_, at) => at);
  const tenants = offsets.map((at) => 2 ** 52 - 1 - at ** 5);
  const paused = tenants.filter((_, at) => at % 50 === 0);
  apply(original, { kind: "grant", group: 1, lease: 1, worker: "w", leaseMs: 1, offsets, tenants, tenantStartMs: 5 });
  for (const untilMs of [90, 20]) apply(original, { kind: "pause-tenants", group: 1, tenants: paused, untilMs });
  const writer = new ByteWriter();
  original.write(writer);

  const group = GroupState.read(new ByteReader(writer.written));

  const state = group.useTenants();
  const ended: number[] = [];
  state.observer = { ended: (tenant) => ended.push(tenant), leased() {}, released() {}, paused() {} };
  for (const part of [offsets.slice(0, 300), offsets.slice(300)])
    apply(group, { kind: "settle", group: 1, lease: 1, ending: "done", offsets: part });
  assert.deepEqual(ended, tenants);
  assert.equal(state.size, 500);
  apply(group, { kind: "sweep-tenants", group: 1, startedByMs: 5, resumedByMs: 50 });
  assert.equal(state.size, paused.length);
  for (const tenant of paused) assert.deepEqual(state.timesOf(tenant), { startMs: 5, resumeMs: 90 });
});
