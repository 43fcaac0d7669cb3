import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import { plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { systemRandom } from "../../../../../src/base/system-ports.ts";
import { encodeJobIndex, type IndexedJob } from "../../../../../src/core/broker/formats/job-index.ts";
import type { LeaseDelivery, QueueCluster } from "../../../../../src/core/broker/queues/queues-port.ts";
import { takeJobs } from "../../../../../src/core/broker/queues/take-jobs.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { countDiskReads } from "../../../../support/count-disk-reads.ts";
import { settle } from "../../../../support/fake-clock.ts";
import { fixture } from "../../fixture.ts";
import { PLAIN } from "../state/partition.ts";
import { withGroup } from "../with-group.ts";

const BATCHES = 100;
const BATCH_JOBS = 100;
const batchAt = (offset: number): number => Math.floor(offset / BATCH_JOBS);

/** All records of a batch have the same key. Together, the batches exceed the cache. */
const recordAt = (offset: number): Buffer =>
  recordCodec.encode({
    key: Buffer.from(`${batchAt(offset)}`),
    value: Buffer.alloc(5 * KIB + (offset % 7), `${offset},`),
    headers: [],
    timestampDeltaMs: 0,
  });

interface Backlog {
  readonly orderByKey?: boolean;
  readonly jobAt?: (offset: number, startMs: number) => Partial<IndexedJob>;
}

async function backlog(context: TestContext, { orderByKey = false, jobAt }: Backlog) {
  const queues = withGroup(1, { orderByKey });
  const cluster = { writeDeadLetters: async () => {} } as unknown as QueueCluster;
  const { dataPlane, view, replica, clock } = fixture({ queues: () => queues, queueCluster: () => cluster });
  for (let at = 0; at < BATCHES; at++) {
    const offsets = Array.from({ length: BATCH_JOBS }, (_, position) => at * BATCH_JOBS + position);
    const body = Buffer.concat(offsets.map(recordAt));
    const jobs = jobAt && offsets.map((offset, position) => ({ ...PLAIN, position, ...jobAt(offset, clock.wallMs()) }));
    const batch = { ...plainHeader(body), recordCount: BATCH_JOBS, baseTimestampMs: at };
    const index = jobs && { recordIndex: { bytes: encodeJobIndex({ occurrence: undefined, jobs }), crc32: 0 } };
    replica.propose({ kind: EntryKind.records, batch, body, ...index }, () => {});
  }
  replica.commitAll();
  const reads = countDiskReads(context, replica.log);
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    for (let turn = 0; turn < 3 * BATCHES; turn++) await settle();
  };
  /** Takes jobs, and checks their records. */
  const take = async (countMax: number): Promise<LeaseDelivery[]> => {
    const leases = await takeJobs(dataPlane.queues.queue(1), { countMax, leaseMs: 600_000 }, systemRandom);
    for (const { offsets, records, baseTimestampsMs } of leases) {
      assert.ok(records.equals(Buffer.concat(offsets.map(recordAt))));
      assert.deepEqual(baseTimestampsMs, offsets.map(batchAt));
    }
    return leases;
  };
  view.changed();
  await pass(0);
  return { queues: dataPlane.queues, replica, clock, reads, pass, take };
}

/** From the tenth second on, one job of each batch is due in every second. */
const scattered = (offset: number, startMs: number) => ({
  dueMs: startMs + 10_000 + ((offset * 37) % BATCH_JOBS) * 1_000,
});
const offsetsOf = (leases: readonly LeaseDelivery[]): number[] => leases.flatMap(({ offsets }) => offsets);

test("jobs that are due out of log order need no read when they are due, and few before", async (context) => {
  const { queues, reads, pass, take } = await backlog(context, {
    jobAt: (offset, startMs) => ({ ...scattered(offset, startMs), jobId: `job ${offset}` }),
  });
  for (let second = 1; second < 40; second++) {
    await pass(1_000);
    const leases = await take(BATCHES);
    assert.equal(offsetsOf(leases).length, second < 10 ? 0 : BATCHES);
    for (const { offsets, jobIds } of leases)
      assert.deepEqual(
        jobIds,
        offsets.map((offset) => `job ${offset}`),
      );
    assert.ok(queues.cacheBytes <= 48 * MIB);
  }
  assert.ok(reads.calls <= 4 * BATCHES, `${reads.calls} reads`);
});

test("a job expires although it is taken from an excerpt", async (context) => {
  const expiring = (offset: number, startMs: number) => ({
    ...scattered(offset, startMs),
    expiresMs: batchAt(offset) % 2 === 0 ? 0 : startMs + 10_500,
  });
  const { pass, take } = await backlog(context, { jobAt: expiring });
  for (let second = 0; second < 10; second++) await pass(1_000);
  await pass(600);
  assert.deepEqual(
    offsetsOf(await take(BATCHES)).map(batchAt),
    Array.from({ length: BATCHES / 2 }, (_, at) => 2 * at),
  );
});

test("ordered keys that were sent in long runs share their reads, and leave nothing in the cache with their leader", async (context) => {
  const { queues, replica, reads, take } = await backlog(context, { orderByKey: true });
  for (let taken = 0; taken < 15 * BATCHES; await settle()) {
    for (const { leaseId, offsets } of await take(BATCHES)) {
      taken += offsets.length;
      await queues
        .dispatcher(1, 0)
        .partition.writer.write({ kind: "settle", ending: "done", group: 1, lease: leaseId, offsets });
    }
  }
  assert.ok(reads.calls <= 4 * BATCHES, `${reads.calls} reads`);
  replica.stepDown(null);
  assert.equal(queues.cacheBytes, 0);
});

test("jobs that are due in every millisecond are handed out in few leases", async (context) => {
  const { clock, pass, take } = await backlog(context, {
    jobAt: (offset, startMs) => ({ dueMs: startMs + 1_001 + offset }),
  });
  await pass(1_000);
  const leases: LeaseDelivery[] = [];
  for (let ms = 0; ms < 100; ms++) {
    clock.advance(1);
    await settle();
    leases.push(...(await take(BATCHES)));
  }
  assert.ok(
    offsetsOf(leases).length > 90 && leases.length <= 15,
    `${offsetsOf(leases).length} jobs in ${leases.length} leases`,
  );
});

test("dead letters that pile up out of log order share their reads", async (context) => {
  const { queues, reads, pass } = await backlog(context, { jobAt: scattered });
  const { partition, state } = queues.dispatcher(1, 0);
  for (let position = 0; position < 5; position++) {
    const offsets = Array.from({ length: BATCHES }, (_, at) => at * BATCH_JOBS + position);
    await partition.writer.write({ kind: "condemn", group: 1, offsets, reason: "expired", error: "" });
  }
  for (let turn = 0; turn < 20; turn++) await pass(1);
  assert.deepEqual([state.totals.deadLettered, reads.calls], [5 * BATCHES, BATCHES]);
});

test("jobs are found and handed out although each batch is evicted right after its read", async (context) => {
  const { queues, pass, take } = await backlog(context, {});
  const dispatcher = queues.dispatcher(1, 0);
  const { batches } = dispatcher.partition;
  const load = batches.load.bind(batches);
  let loads = 0;
  context.mock.method(batches, "load", (offset: number) =>
    ++loads > 2 * BATCHES ? new Promise(() => {}) : load(offset).finally(() => batches.retain(() => false)),
  );
  dispatcher.cleared();
  await pass(0);
  await take(2);
  await pass(0);
  assert.deepEqual(offsetsOf(await take(2)), [0, 1]);
});
