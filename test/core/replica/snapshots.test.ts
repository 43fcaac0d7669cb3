import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogIndex, logIndex, offset, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import type { CutPolicy } from "../../../src/core/replica/snapshot-plan.ts";
import { Snapshots } from "../../../src/core/replica/snapshots.ts";
import type { Snapshot } from "../../../src/core/storage/replica-store.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { frames } from "../../support/frames.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { wallTime } from "../../support/wall-time.ts";
import { MemoryLog } from "../storage/memory-log.ts";

const SET = replicaSetId(1);
const configuration = { voters: [], learners: [], w: 1, r: 1 };
const snapshotAt = (index: number): Snapshot => ({
  index: logIndex(index),
  term: term(1),
  configuration,
  nextOffset: offset(index),
  state: Buffer.from([index]),
});

/** A store whose writes of snapshots wait until the test completes or fails them. */
class GatedStore extends MemoryStore {
  readonly #waiting: ((error?: Error) => void)[] = [];

  override async saveSnapshot(id: typeof SET, snapshot: Snapshot, keep: readonly LogIndex[]): Promise<void> {
    await new Promise<void>((resolve, reject) =>
      this.#waiting.push((error) => (error === undefined ? resolve() : reject(error))),
    );
    await super.saveSnapshot(id, snapshot, keep);
  }

  async letThrough(error?: Error): Promise<void> {
    await settle();
    this.#waiting.shift()?.(error);
    await settle();
  }

  async indexes(): Promise<number[]> {
    return (await this.snapshots(SET)).map(({ index }) => index);
  }
}

/** A log of 30 applied entries in segments of 5. */
async function fixture(
  cutPolicy: CutPolicy = "records",
): Promise<{ store: GatedStore; log: MemoryLog; snapshots: Snapshots; failures: Error[] }> {
  const settings = { segmentBytes: 64 + 5 * 180, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 } as const;
  const clock = new FakeClock();
  const log = new MemoryLog({
    clock,
    time: wallTime(clock),
    settings,
    callbacks: { onSynced: () => undefined, onFailed: () => undefined },
  });
  log.append(frames(1, 30, { bodyBytes: 80 }));
  await settle();
  assert.deepEqual(
    log.segments().map((segment) => segment.last.index),
    [5, 10, 15, 20, 25],
  );
  const store = new GatedStore();
  await store.createReplica({ replicaSetId: SET, replicaId: replicaId(1) }, snapshotAt(0));
  const failures: Error[] = [];
  const kept = [logIndex(0)];
  const snapshots = new Snapshots({
    replicaSetId: SET,
    log,
    store,
    cutPolicy,
    kept,
    compacted: () => undefined,
    failed: (error) => failures.push(error),
  });
  return { store, log, snapshots, failures };
}

test("with `state`, only the newest of the snapshots that wait for a slow disk is saved", async () => {
  const { store, snapshots } = await fixture("state");
  for (const index of [10, 12, 14, 20]) snapshots.save(snapshotAt(index));
  await store.letThrough();
  await snapshots.settled();
  assert.deepEqual(await store.indexes(), [20, 0]);
});

for (const policy of ["records", "state"] as const) {
  test(`a snapshot that could not be saved allows no cut (${policy})`, async () => {
    const { store, log, snapshots, failures } = await fixture(policy);
    snapshots.save(snapshotAt(10));
    snapshots.cutBefore(offset(10), logIndex(30));
    await store.letThrough(new Error("EIO"));
    assert.equal(log.logStart.index, 0);
    assert.equal(failures[0]?.message, "EIO");
  });
}

test("a cut ignores a later snapshot that is not on disk", async () => {
  const { store, log, snapshots } = await fixture("records");
  snapshots.save(snapshotAt(10));
  snapshots.cutBefore(offset(20), logIndex(30));
  snapshots.save(snapshotAt(20));
  await store.letThrough();
  assert.equal(log.logStart.index, 10);
  await store.letThrough();
  assert.deepEqual(await store.indexes(), [20, 10]);
});

test("a cut beyond the synced log waits for the sync", async () => {
  const { store, log, snapshots } = await fixture();
  snapshots.save(snapshotAt(25));
  await store.letThrough();
  log.truncate(logIndex(26));
  log.append(frames(26, 30, { term: 2, bodyBytes: 80 }));
  snapshots.cutBefore(offset(25), logIndex(30));
  await snapshots.settled();
  assert.equal(log.logStart.index, 0);
  await settle();
  snapshots.onSynced(log.syncedIndex);
  await settle();
  assert.equal(log.logStart.index, 25);
});

test("a snapshot that waits to be saved does not replace a newer installed one", async () => {
  const { store, log, snapshots } = await fixture();
  const installed = snapshots.install(snapshotAt(50), snapshotAt(50));
  snapshots.save(snapshotAt(20));
  await store.letThrough();
  await installed;
  await store.letThrough();
  await snapshots.settled();
  assert.deepEqual(await store.indexes(), [50]);
  assert.equal(log.logStart.index, 50);
});

test("`settled` waits for an installation", async () => {
  const { store, log, snapshots } = await fixture();
  const installed = snapshots.install(snapshotAt(50), snapshotAt(50));
  const settled = snapshots.settled().then(() => log.logStart.index);
  await store.letThrough();
  assert.equal(await settled, 50);
  await installed;
});

test("a state that is encoded later is on disk before its cut, and a skipped one is never encoded", async () => {
  const { store, log, snapshots } = await fixture("state");
  let encoded: (state: Buffer) => void = () => assert.fail();
  snapshots.save({ ...snapshotAt(5), state: () => assert.fail("it is skipped") });
  snapshots.save({ ...snapshotAt(10), state: () => new Promise((resolve) => (encoded = resolve)) });
  snapshots.cutBefore(offset(10), logIndex(30));
  await store.letThrough();
  assert.equal(log.logStart.index, 0);
  encoded(Buffer.from("late"));
  await store.letThrough();
  assert.deepEqual([log.logStart.index, `${(await store.snapshots(SET))[0]?.state}`], [10, "late"]);
});

test("with `state`, a large snapshot is not repeated at the end of every segment", async () => {
  const { store, snapshots } = await fixture("state");
  snapshots.save({ ...snapshotAt(5), state: async () => Buffer.alloc(10_000) });
  await store.letThrough();
  assert.deepEqual(
    [10, 15, 20].map((index) => snapshots.isDue(logIndex(index), 1_000)),
    [false, false, true],
  );
});
