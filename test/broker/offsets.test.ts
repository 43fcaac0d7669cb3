import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../src/base/errors.js";
import { offset } from "../../src/base/ids.js";
import { KIB } from "../../src/base/limits.js";
import { settle } from "../support/fake-clock.js";
import { refusal } from "../support/refusals.js";
import { CompactedCluster, AT as PRICES } from "./compaction/compacted-cluster.js";
import { AT, fixture } from "./fixture.js";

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
  assert.deepEqual(await dataPlane.listOffset(AT, { kind: "earliest" }), { offset: 0, timestampMs: undefined, term: 3 });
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
  const slow = t.mock.method(log, "findTimestamp", async (timestampMs: number) => {
    slow.mock.restore();
    const found = await log.findTimestamp(timestampMs);
    await cluster.dataPlane.trim(PRICES, offset(6));
    await cluster.replicas.until("the log is cut", () => log.startOffset > 0);
    return found;
  });
  assert.equal((await cluster.dataPlane.listOffset(PRICES, { kind: "timestamp", timestampMs: 0 })).offset, 6);
});

/** A search while producers write. It finds a trimmed batch with a late timestamp first, and the answer is six reads from disk further on. */
async function longSearch(signal?: AbortSignal) {
  const all = fixture();
  const { dataPlane, replica, clock } = all;
  replica.add(["trimmed"], 1_000);
  for (let count = 0; count < 6; count++) replica.add(["v".repeat(900 * KIB)], 100);
  replica.add(["found"], 200);
  await dataPlane.trim(AT, offset(1));
  replica.isCached = false;
  dataPlane.pace.committed(KIB, 1);
  clock.advance(100);
  const search = dataPlane.listOffset(AT, { kind: "timestamp", timestampMs: 150 }, signal);
  search.catch(() => {});
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 10) {
      await settle();
      clock.advance(10);
    }
  };
  await pass(30);
  for (let turns = 0; turns < 10; turns++) await settle();
  return { ...all, search, pass };
}

test("a long search by time yields to writes", async () => {
  const { replica, search, pass } = await longSearch();
  assert.equal(replica.diskReads, 2);
  await pass(500);
  assert.equal((await search).offset, 7);
});

test("a long search by time ends when its caller has left, or its broker stops", async () => {
  const caller = new AbortController();
  const [cancelled, stopped] = [await longSearch(caller.signal), await longSearch()];
  caller.abort();
  await cancelled.pass(100);
  await refusal("CANCELLED", () => cancelled.search);
  stopped.dataPlane.close();
  await refusal("SHUTTING_DOWN", () => stopped.search);
  assert.deepEqual([cancelled.replica.diskReads, stopped.replica.diskReads], [2, 2]);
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
