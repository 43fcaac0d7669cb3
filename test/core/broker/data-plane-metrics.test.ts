import assert from "node:assert/strict";
import { test } from "node:test";
import { offset, term } from "../../../src/base/ids.ts";
import { batchOf } from "../../support/batches.ts";
import { settle } from "../../support/fake-clock.ts";
import type { FakeReplica } from "../../support/fake-replica.ts";
import { MemoryMetrics } from "../../support/memory-metrics.ts";
import { AT, fixture } from "./fixture.ts";

/** Adds a batch that the leader has accepted at this time. */
function addAt(replica: FakeReplica, acceptedTimeMs: number): void {
  replica.add(["a"]);
  const frame = replica.frames.at(-1);
  assert.ok(frame !== undefined);
  replica.frames[replica.frames.length - 1] = { ...frame, version: 2, acceptedTimeMs };
}

test("the time until a batch is committed is recorded, also if its producer did not wait", async () => {
  const metrics = new MemoryMetrics();
  const { dataPlane, replica, clock } = fixture({ metrics });
  replica.commitsAtOnce = false;
  for (const acks of ["quorum", "none"] as const)
    dataPlane.produce({ ...AT, acks, timeoutMs: 1_000, batch: batchOf(["a"]) }, () => undefined);
  clock.advance(250);
  replica.commitAll();
  assert.deepEqual(metrics.recorded("quire_commit_duration_seconds", {}), [0.25, 0.25]);
  dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch: batchOf(["b"]) }, () => undefined);
  replica.failAll(new Error("the replica stopped"));
  assert.equal(metrics.recorded("quire_commit_duration_seconds", {}).length, 2);
});

test("only a consumer that had read everything measures the time from the acceptance of a batch", async () => {
  const metrics = new MemoryMetrics();
  const { dataPlane, replica, clock } = fixture({ metrics });
  const ages = (): readonly number[] => metrics.recorded("quire_end_to_end_duration_seconds", {});
  const reader = dataPlane.reader(AT, offset(0));
  addAt(replica, clock.wallMs() - 60_000);
  await reader.next(1_000);
  assert.deepEqual(ages(), [], "the reader had to catch up");
  assert.equal(await reader.next(1_000), undefined);

  addAt(replica, clock.wallMs());
  clock.advance(20);
  addAt(replica, clock.wallMs());
  clock.advance(5);
  assert.equal((await reader.next(1_000))?.frames.length, 2);
  assert.deepEqual(ages(), [0.025], "the batch that waited for the longest time counts");
  assert.equal(metrics.recorded("quire_fetch_duration_seconds", {}).length, 2, "reads without records do not count");
});

test("times of other brokers' clocks, and frames without a time, do not spoil the end-to-end duration", async () => {
  const metrics = new MemoryMetrics();
  const { dataPlane, replica, clock } = fixture({ metrics });
  const reader = dataPlane.reader(AT, offset(0));
  assert.equal(await reader.next(1_000), undefined);
  replica.add(["version 1"]);
  await reader.next(1_000);
  addAt(replica, clock.wallMs() - 3_600_000);
  replica.term = term(4);
  await reader.next(1_000);
  addAt(replica, clock.wallMs() + 3_600_000);
  await reader.next(1_000);
  assert.deepEqual(metrics.recorded("quire_end_to_end_duration_seconds", {}), []);
});

test("a fetch that waits for records measures only the read", async () => {
  const metrics = new MemoryMetrics();
  const { dataPlane, replica, clock } = fixture({ metrics });
  const fetching = dataPlane.fetch(
    { ...AT, offset: offset(0), bytesMax: 1_000, bytesMin: 1, waitMsMax: 10_000 },
    new AbortController().signal,
  );
  await settle();
  clock.advance(5_000);
  addAt(replica, clock.wallMs());
  assert.equal((await fetching).frames.length, 1);
  assert.deepEqual(metrics.recorded("quire_fetch_duration_seconds", {}), [0]);
  assert.deepEqual(metrics.recorded("quire_end_to_end_duration_seconds", {}), [0]);
});
