import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { offset } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import type { FetchedPartition, MultiFetch } from "../../../../src/core/broker/data-plane-port.ts";
import { settle } from "../../../support/fake-clock.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { AT, fixture } from "../fixture.ts";

const never = new AbortController().signal;
const KILOBYTE = ["x".repeat(1_000)];

function twoPartitions() {
  const parts = fixture();
  const [partition] = parts.view.addTopic("payments").assignments;
  assert.ok(partition);
  const other = new FakeReplica(partition.replicaSetId);
  parts.replicas.set(partition.replicaSetId, other);
  const fetcher = parts.dataPlane.multiFetcher();
  const fetch = async (
    from: [number, number],
    change: Partial<MultiFetch> & { each?: number } = {},
    signal = never,
  ) => {
    const targets = ["orders", "payments"].map((topic, i) => ({
      topic,
      partition: 0,
      offset: offset(from[i] ?? 0),
      bytesMax: change.each ?? MIB,
    }));
    return (
      await fetcher.fetch({ targets, uncommitted: false, bytesMax: MIB, bytesMin: 1, waitMsMax: 0, ...change }, signal)
    ).map(summary);
  };
  return { ...parts, other, fetch };
}

const summary = (outcome: FetchedPartition | QuireError) =>
  outcome instanceof QuireError ? outcome.reason : outcome.frames.map((frame) => frame.baseOffset);

test("successive fetches return the batches at the requested offsets, also after a step back", async () => {
  const { replica, other, fetch } = twoPartitions();
  replica.add(["a", "b"]);
  other.add(["c"]);
  assert.deepEqual(await fetch([0, 0]), [[0], [0]]);
  replica.add(["d"]);
  assert.deepEqual(await fetch([2, 1]), [[2], []]);
  assert.deepEqual(await fetch([1, 0]), [[0, 2], [0]]);
});

test("only the first batch of an answer exceeds a limit", async () => {
  const { replica, other, fetch } = twoPartitions();
  for (const each of [replica, other, replica, other]) each.add(KILOBYTE);
  assert.deepEqual(await fetch([0, 0], { bytesMax: 0 }), [[0], []]);
  assert.deepEqual(await fetch([2, 0], { each: 1 }), [[], [0]]);
  assert.deepEqual(await fetch([0, 0], { each: 1_500 }), [[0], [0]]);
  assert.deepEqual(
    await fetch([0, 0], { bytesMax: 3_500, bytesMin: MIB, waitMsMax: 1_000 }),
    [[0, 1], [0]],
    "waiting would add nothing",
  );
});

test("a full answer reads no further partitions", async (context) => {
  const { replica, other, dataPlane } = twoPartitions();
  for (const each of [replica, other]) each.add(KILOBYTE);
  other.isCached = false;
  const read = context.mock.method(other.log, "read");
  const targets = ["orders", "orders", "payments"].map((topic) => ({
    topic,
    partition: 0,
    offset: offset(0),
    bytesMax: MIB,
  }));
  const outcomes = await dataPlane
    .multiFetcher()
    .fetch({ targets, uncommitted: false, bytesMax: 1_500, bytesMin: 1, waitMsMax: 0 }, never);
  assert.deepEqual([outcomes.map(summary), read.mock.callCount()], [[[0], [], []], 0]);
});

test("a fetch waits until all partitions together have enough bytes", async () => {
  const { replica, other, fetch } = twoPartitions();
  let answer: unknown;
  const fetched = fetch([0, 0], { bytesMin: 2_000, waitMsMax: 1_000 }).then((outcomes) => (answer = outcomes));
  other.add(KILOBYTE);
  await settle();
  assert.equal(answer, undefined);
  replica.add(KILOBYTE);
  assert.deepEqual(await fetched, [[0], [0]]);
});

test("a wait ends after its time, and when the consumer has left", async () => {
  const { clock, fetch } = twoPartitions();
  const timed = fetch([0, 0], { waitMsMax: 500 });
  await clock.advance(500);
  assert.deepEqual(await timed, [[], []]);
  const left = new AbortController();
  const aborted = fetch([0, 0], { waitMsMax: 500 }, left.signal);
  left.abort();
  assert.deepEqual(await aborted, [[], []]);
});

test("an error of one partition ends the wait, and spares the others", async () => {
  const { replica, dataPlane, fetch } = twoPartitions();
  replica.add(["a"]);
  assert.deepEqual(await fetch([0, 7], { bytesMin: MIB, waitMsMax: 1_000 }), [[0], "OFFSET_OUT_OF_RANGE"]);
  const waiting = fetch([1, 0], { waitMsMax: 1_000 });
  dataPlane.close();
  assert.deepEqual(await waiting, ["SHUTTING_DOWN", "SHUTTING_DOWN"]);
});

test("a partition that a fetch names twice is read twice", async () => {
  const { replica, dataPlane } = fixture();
  replica.add(["a"]);
  const target = { ...AT, offset: offset(0), bytesMax: MIB };
  const fetcher = dataPlane.multiFetcher();
  for (let round = 0; round < 2; round++) {
    const outcomes = await fetcher.fetch(
      { targets: [target, target], uncommitted: true, bytesMax: MIB, bytesMin: 1, waitMsMax: 0 },
      never,
    );
    assert.deepEqual(outcomes.map(summary), [[0], [0]]);
  }
});

test("an offset that only the leader has so far is not out of range", async () => {
  const { replica, fetch } = twoPartitions();
  replica.add(["a", "b"]);
  replica.unapplied = 1;
  for (const [from, outcome] of [
    [0, []],
    [1, "NOT_READY"],
    [2, "NOT_READY"],
    [3, "OFFSET_OUT_OF_RANGE"],
  ] as const) {
    assert.deepEqual(await fetch([from, 0]), [outcome, []]);
  }
  replica.unapplied = 0;
  assert.deepEqual(await fetch([1, 0]), [[0], []]);
});
