import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { type LogIndex, offset } from "../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import { settle } from "../../../support/fake-clock.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { refusal } from "../../../support/refusals.ts";
import { openTestLog } from "../../../support/storage-log.ts";
import { CompactedCluster, AT as PRICES } from "../compaction/compacted-cluster.ts";
import { AT, fixture } from "../fixture.ts";

function withThreeBatches() {
  const all = fixture();
  all.replica.add(["a", "b"], 100);
  all.replica.addNoOp();
  all.replica.add(["c"], 200);
  all.replica.add(["d"], 150);
  return all;
}

test("listing offsets finds the earliest one, the latest one, and any one between them", async () => {
  const { dataPlane, replica } = withThreeBatches();
  assert.deepEqual(await dataPlane.listOffset(AT, { kind: "earliest" }), {
    offset: 0,
    timestampMs: undefined,
    term: 3,
  });
  assert.equal((await dataPlane.listOffset(AT, { kind: "latest" })).offset, 4);
  assert.equal((await dataPlane.listOffset(AT, { kind: "offset", offset: offset(3) })).offset, 3);
  await refusal("OFFSET_OUT_OF_RANGE", () => dataPlane.listOffset(AT, { kind: "offset", offset: offset(5) }));
  replica.drop(1);
  assert.equal((await dataPlane.listOffset(AT, { kind: "earliest" })).offset, 2);
});

test("a timestamp finds the first batch with a record at or after it, or the end of the partition", async () => {
  const { dataPlane } = withThreeBatches();
  const at = (timestampMs: number) => dataPlane.listOffset(AT, { kind: "timestamp", timestampMs });
  assert.deepEqual(await at(0), { offset: 0, timestampMs: 100, term: 3 });
  assert.deepEqual(await at(101), { offset: 2, timestampMs: 200, term: 3 });
  assert.deepEqual(await at(201), { offset: 4, timestampMs: undefined, term: 3 });
});

test("a timestamp of trimmed records finds the first kept record at or after it", async () => {
  const { dataPlane, replica } = withThreeBatches();
  await dataPlane.trim(AT, offset(3));
  assert.equal((await dataPlane.listOffset(AT, { kind: "timestamp", timestampMs: 120 })).offset, 3);
  assert.equal((await dataPlane.listOffset(AT, { kind: "timestamp", timestampMs: 180 })).offset, 4);
  assert.equal(replica.logStartOffset, 3);
});

test("a search by time continues if retention deletes the segment that it has reached", async (t) => {
  const cluster = await CompactedCluster.start({ cleanup: "delete" });
  for (let at = 0; at < 8; at++) await cluster.write(`a=${"v".repeat(3 * KIB)}`);
  const { log } = cluster.leader;
  const slow = t.mock.method(log, "findTimestamp", async (timestampMs: number, from: LogIndex) => {
    slow.mock.restore();
    const found = await log.findTimestamp(timestampMs, from);
    await cluster.dataPlane.trim(PRICES, offset(6));
    await cluster.replicas.until("the log is cut", () => log.startOffset > 0);
    return found;
  });
  assert.equal((await cluster.dataPlane.listOffset(PRICES, { kind: "timestamp", timestampMs: 0 })).offset, 6);
});

/**
 * Searches a log in segments of 1 MiB for the time 150, while producers write. Batches of 64 KiB have these timestamps;
 * only the last late one counts.
 */
async function searchOnDisk(timestamps: readonly number[], late: "trimmed" | "aborted", signal?: AbortSignal) {
  const { dataPlane, replica, clock } = fixture();
  for (const timestampMs of timestamps) replica.add(["v".repeat(64 * KIB)], timestampMs);
  replica.add(["found"], 200);
  if (late === "trimmed")
    await dataPlane.trim(AT, offset(timestamps.findLastIndex((timestampMs) => timestampMs >= 150) + 1));
  else
    for (const [at, timestampMs] of timestamps.entries())
      if (timestampMs >= 150) replica.machine.stateOf(AbortedOffsets).offsets.add(at, at + 1);
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: MIB } });
  log.append(replica.frames.map((frame) => ({ ...frame, version: 2, isTransactional: frame.offsetSpan > 0 })));
  await settled();
  for (const method of ["read", "readCached", "indexOfOffset", "findTimestamp"] as const)
    Object.assign(replica.log, { [method]: log[method].bind(log) });
  dataPlane.pace.committed(KIB, 1);
  clock.advance(100);
  let reads = 0;
  files.fault = (operation) => {
    if (operation === "read") reads += 1;
    return undefined;
  };
  // The clock does not move, so a search that waits for the pace never ends.
  const found = await dataPlane
    .listOffset(AT, { kind: "timestamp", timestampMs: 150 }, signal)
    .finally(() => log.close());
  assert.equal(found.offset, timestamps.length);
  return reads;
}

for (const [late, what, timestampOf] of [
  ["trimmed", "a trimmed batch", (at: number) => (at === 0 ? 1_000 : 100)],
  ["aborted", "an aborted batch", (at: number) => (at === 0 ? 1_000 : 100)],
  ["aborted", "a long aborted transaction", () => 1_000],
] as const) {
  test(`after ${what} with a late timestamp, the reads of a search by time do not grow with the log`, async () => {
    const readsOf = (length: number) =>
      searchOnDisk(
        Array.from({ length }, (_, at) => timestampOf(at)),
        late,
      );
    // In both logs, the last MiB is some segments away from the first one, and ends at the same place in its segment.
    assert.equal(await readsOf(150), await readsOf(75));
  });
}

test("a search by time through many aborted batches ends when its caller has left", async () => {
  const timestamps = Array.from({ length: 45 }, (_, at) => (at % 2 === 0 ? 1_000 : 100));
  await searchOnDisk(timestamps, "aborted");
  await refusal("CANCELLED", () => searchOnDisk(timestamps, "aborted", AbortSignal.abort()));
});

test("the latest offset needs a confirmed leadership", async () => {
  const { dataPlane, replica, view, clock } = withThreeBatches();
  replica.readIndexFails = new QuireError("NOT_LEADER", "deposed");
  view.setLeader(AT, 2, 8);
  const error = await refusal("NOT_LEADER", () => dataPlane.listOffset(AT, { kind: "latest" }));
  assert.equal(error.details["leaderNodeId"], 2);
  replica.readIndex = () => new Promise(() => {});
  const waiting = dataPlane.listOffset(AT, { kind: "latest" });
  waiting.catch(() => {});
  await settle();
  clock.advance(10_100);
  await refusal("QUORUM_UNAVAILABLE", () => waiting);
});

test("a trim moves the log start offset forward, at most to the high watermark", async () => {
  const { dataPlane, replica } = withThreeBatches();
  assert.equal(await dataPlane.trim(AT, offset(2)), 2);
  const entries = replica.frames.length;
  assert.equal(await dataPlane.trim(AT, offset(1)), 2, "a trim below the log start offset has no effect");
  assert.equal(replica.frames.length, entries);
  await refusal("OFFSET_OUT_OF_RANGE", () => dataPlane.trim(AT, offset(5)));
  assert.equal(await dataPlane.trim(AT, offset(4)), 4);
});

test("a trim that is not confirmed in time has an unknown outcome", async () => {
  const { dataPlane, replica, clock } = withThreeBatches();
  replica.commitsAtOnce = false;
  const waiting = dataPlane.trim(AT, offset(2));
  waiting.catch(() => {});
  await settle();
  clock.advance(10_100);
  await refusal("WRITE_OUTCOME_UNKNOWN", () => waiting);
});
