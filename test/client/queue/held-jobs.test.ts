import assert from "node:assert/strict";
import { test } from "node:test";
import { HeldJobs, type HeldJobsParts } from "../../../src/client/queue/held-jobs.ts";
import type { HeldLease, LeaseSource } from "../../../src/client/queue/held-lease.ts";
import { Verdicts } from "../../../src/client/queue/verdicts.ts";
import { bytes } from "../../../src/client/shared/serializers.ts";
import { RecordsEncoder } from "../../../src/wire/codecs/records-codec.ts";

const JOBS = { partition: 0, leaseId: 7, offsets: [3] };
const PLAIN = { alone: false, expiresMs: [], sentMs: 0, wantsResults: false, tenants: [] };
const source = (isConfirmed: boolean): LeaseSource => ({
  isConfirmed: () => isConfirmed,
  freshness: () => "current",
  earliestSentMs: (ms) => ms,
});

/** Returns what a worker does with a lease from the broker that it takes for the leader. */
function receive(from: LeaseSource, before: (held: HeldJobs) => void = () => {}): string | undefined {
  const done: string[] = [];
  const parts = {
    topic: "jobs",
    runner: { add: () => done.push("runs") },
    results: { release: () => done.push("returns") },
    sourceOf: () => from,
  };
  const held = new HeldJobs(parts as unknown as HeldJobsParts);
  before(held);
  const encoder = new RecordsEncoder(256);
  encoder.append(undefined, Buffer.from("1"), 0, []);
  held.received(
    {
      ...JOBS,
      records: encoder.take(),
      baseTimestampsMs: [0],
      earlierAttempts: [],
      priorities: [],
      jobIds: [],
      ...PLAIN,
    },
    from,
    0,
  );
  return done.at(-1);
}

test("a lease that arrives after another broker has ended it, or after the worker has returned it there, does not run", () => {
  const withoutNews = receive(source(true));
  const afterReminder = receive(source(true), (held) => held.reminded(JOBS, source(true)));
  const afterLoss = receive(source(true), (held) => held.revoked(JOBS, "lost"));

  assert.deepEqual([withoutNews, afterReminder, afterLoss], ["runs", "returns", "returns"]);
});

test("jobs that are lost or cancelled while they wait do not run, and the others keep their records", () => {
  const leases: HeldLease[] = [];
  const runner = { add: (lease: HeldLease) => leases.push(lease), remove() {} };
  const results = { add: (lease: HeldLease, position: number) => lease.settle(position, new Verdicts()) };
  const held = new HeldJobs({ topic: "jobs", serializer: bytes, runner, results } as unknown as HeldJobsParts);
  const encoder = new RecordsEncoder(256);
  const offsets = [10, 11, 12, 13, 14];
  for (const offset of offsets) encoder.append(undefined, Buffer.from(`job ${offset}`), 0, []);
  const columns = { baseTimestampsMs: [], earlierAttempts: [], priorities: [], jobIds: [] };
  held.received({ ...JOBS, offsets, records: encoder.take(), ...columns, ...PLAIN }, source(true), 0);
  held.revoked({ ...JOBS, offsets: [12] }, "cancelled");
  held.revoked({ ...JOBS, offsets: [10, 14] }, "lost");

  const begun: string[] = [];
  for (const lease of leases) while (lease.firstBuffered >= 0) begun.push(String(lease.begin().valueBytes));
  assert.deepEqual(begun, ["job 11", "job 13"]);
});

test("a lease that arrives after the last confirmation has run out does not run", () => {
  assert.equal(receive(source(false)), "returns");
});

test("a tick visits the leases only while one of them may be orphaned", (context) => {
  let leader = source(true);
  const sourceOf = context.mock.fn(() => leader);
  const returned: number[] = [];
  const add = (lease: HeldLease, position: number): void => {
    returned.push(lease.id);
    lease.end(position);
  };
  const held = new HeldJobs({
    leaseMs: 100,
    runner: { add() {}, remove() {} },
    results: { add },
    sourceOf,
  } as unknown as HeldJobsParts);
  const lookupsOfTick = (): number => {
    sourceOf.mock.resetCalls();
    held.checkOrphans(50);
    return sourceOf.mock.callCount();
  };
  const encoder = new RecordsEncoder(256);
  encoder.append(undefined, Buffer.from("1"), 0, []);
  const message = {
    ...JOBS,
    records: encoder.take(),
    baseTimestampsMs: [0],
    earlierAttempts: [],
    priorities: [],
    jobIds: [],
    ...PLAIN,
  };
  for (let leaseId = 0; leaseId < 100; leaseId++) held.received({ ...message, leaseId }, leader, 0);
  assert.equal(lookupsOfTick(), 1);

  leader = source(true);
  for (let leaseId = 1; leaseId < 100; leaseId++) held.reminded({ ...JOBS, leaseId }, leader);
  for (let tick = 0; tick < 4; tick++) held.checkOrphans(50);
  assert.deepEqual(returned, [0]);
  assert.equal(lookupsOfTick(), 1);

  leader = source(true);
  for (let tick = 0; tick < 2; tick++) held.checkOrphans(50);
  assert.equal(returned.length, 100);
});
