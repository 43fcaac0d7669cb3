import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, offset, term } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import type { DataPlane, FetchRequest, FetchResult } from "../../../../src/core/broker/data-plane-port.ts";
import { OpenTransactions } from "../../../../src/core/broker/transactions/participant/open-transactions.ts";
import { EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { batchOf, headerOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import { refusal } from "../../../support/refusals.ts";
import { AT, fixture } from "../fixture.ts";

const never = new AbortController().signal;
const fetch = (
  dataPlane: DataPlane,
  change: Partial<FetchRequest> = {},
  signal: AbortSignal = never,
): Promise<FetchResult> =>
  dataPlane.fetch({ ...AT, offset: offset(0), bytesMax: MIB, bytesMin: 1, waitMsMax: 0, ...change }, signal);
const offsets = (result: FetchResult): number[] => result.frames.map(({ baseOffset }) => baseOffset);

test("a fetch returns batches in offset order, without the entries between them that have no records", async () => {
  const { dataPlane, replica } = fixture();
  replica.addNoOp();
  replica.add(["a", "b"]);
  replica.addNoOp();
  replica.add(["c"]);
  const all = await fetch(dataPlane);
  assert.deepEqual(offsets(all), [0, 2]);
  assert.equal(all.nextOffset, 3);
  assert.equal(all.readableOffset, 3);
  assert.deepEqual(all.leader, { nodeId: 1, term: 3 });
  assert.deepEqual(
    offsets(await fetch(dataPlane, { offset: offset(1) })),
    [0, 2],
    "the first batch may begin before the offset",
  );
  assert.deepEqual(offsets(await fetch(dataPlane, { offset: offset(2) })), [2]);
  assert.deepEqual(offsets(await fetch(dataPlane, { offset: offset(3) })), [], "an empty answer, at once");
});

test("a fetch returns nothing beyond the high watermark", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  replica.commitsAtOnce = false;
  replica.propose({ kind: EntryKind.records, batch: headerOf(batchOf(["b"])), body: batchOf(["b"]).body }, () => {});
  const result = await fetch(dataPlane);
  assert.deepEqual(offsets(result), [0]);
  assert.equal(result.readableOffset, 1);
  await refusal("OFFSET_OUT_OF_RANGE", () => fetch(dataPlane, { offset: offset(2) }));
});

test("a fetch returns no batch that is committed but not applied yet", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  replica.add(["b"]);
  replica.unapplied = 1;
  const result = await fetch(dataPlane);
  assert.deepEqual([offsets(result), result.readableOffset, result.nextOffset], [[0], 1, 1]);
});

test("a fetch returns as many batches as fit, and at least one", async () => {
  const { dataPlane, replica } = fixture();
  for (let i = 0; i < 4; i++) replica.add(["x".repeat(1_000)]);
  assert.equal((await fetch(dataPlane, { bytesMax: 1 })).frames.length, 1);
  assert.equal((await fetch(dataPlane, { bytesMax: 2_300 })).frames.length, 2);
  const result = await fetch(dataPlane, { bytesMax: 2_300, bytesMin: 2_300, waitMsMax: 1_000 });
  assert.equal(result.frames.length, 2, "a fetch does not wait for a batch that does not fit");
});

test("a fetch reads batches from disk that are not in memory", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  replica.isCached = false;
  assert.deepEqual(offsets(await fetch(dataPlane)), [0]);
  assert.ok(replica.diskReads > 0);
});

test("a long poll answers when it has enough bytes, or when its time is over", async () => {
  const { dataPlane, replica, clock } = fixture();
  const soon = fetch(dataPlane, { waitMsMax: 1_000 });
  await settle();
  replica.add(["a"]);
  assert.deepEqual(offsets(await soon), [0]);

  const much = fetch(dataPlane, { bytesMin: 250, waitMsMax: 1_000 });
  await settle();
  replica.add(["b"]);
  await settle();
  replica.add(["c"]);
  assert.deepEqual(offsets(await much), [0, 1, 2]);

  const empty = fetch(dataPlane, { offset: offset(3), waitMsMax: 1_000 });
  await settle();
  clock.advance(1_000);
  assert.deepEqual(offsets(await empty), []);
  assert.equal(replica.watchers.size, 0, "the fetch has removed its callback");
  assert.equal(clock.timers, 0);
});

test("a waiting fetch fails at once when the leadership is lost", async () => {
  const { dataPlane, replica } = fixture();
  const waiting = fetch(dataPlane, { waitMsMax: 60_000 });
  await settle();
  replica.stepDown({ nodeId: nodeId(2), term: term(4) });
  await refusal("NOT_LEADER", () => waiting);
});

test("a waiting fetch returns the records that it found before the leadership was lost", async () => {
  const { dataPlane, replica } = fixture();
  replica.add(["a"]);
  const waiting = fetch(dataPlane, { bytesMin: 100_000, waitMsMax: 60_000 });
  await settle();
  replica.stepDown(null);
  assert.deepEqual(offsets(await waiting), [0]);
});

test("a waiting fetch fails when the topic is deleted", async () => {
  const { dataPlane, replicas, view } = fixture();
  const waiting = fetch(dataPlane, { waitMsMax: 60_000 });
  await settle();
  replicas.clear();
  view.removeTopic("orders");
  await refusal("TOPIC_NOT_FOUND", () => waiting);
});

test("a cancelled fetch ends, and the number of waiting fetches is limited", async () => {
  const { dataPlane, replica } = fixture({ fetchWaitersMax: 1 });
  const abort = new AbortController();
  const waiting = fetch(dataPlane, { waitMsMax: 60_000 }, abort.signal);
  await settle();
  await refusal("THROTTLED", () => fetch(dataPlane, { waitMsMax: 60_000 }));
  abort.abort();
  await refusal("CANCELLED", () => waiting);
  assert.equal(replica.watchers.size, 0);
  const again = fetch(dataPlane, { waitMsMax: 60_000 });
  await settle();
  dataPlane.close();
  await refusal("SHUTTING_DOWN", () => again);
});

test("a fetch that is cancelled during a read does not wait for records", async () => {
  const { dataPlane, clock } = fixture();
  const timers = clock.timers;
  const abort = new AbortController();
  const cancelled = refusal("CANCELLED", () => fetch(dataPlane, { waitMsMax: 60_000 }, abort.signal));
  abort.abort();
  await settle();
  assert.equal(clock.timers, timers);
  await cancelled;
});

test("an offset that does not exist is refused, with the range of offsets that do", async () => {
  const { dataPlane, replica } = fixture();
  for (const value of ["a", "b", "c"]) replica.add([value]);
  replica.drop(1);
  const error = await refusal("OFFSET_OUT_OF_RANGE", () => fetch(dataPlane));
  assert.equal(error.details["earliest"], 1);
  assert.equal(error.details["latest"], 3);
});

test("commits of consumer groups do not wake a waiting fetch", async () => {
  const { dataPlane, replica } = fixture();
  const answer = dataPlane.fetch(
    { ...AT, offset: offset(0), bytesMax: 1_000, bytesMin: 1, waitMsMax: 10_000 },
    new AbortController().signal,
  );
  await settle();
  const [watcher] = replica.watchers;
  for (let n = 0; n < 3; n++) replica.addNoOp();
  await settle();
  assert.deepEqual([...replica.watchers], [watcher], "the fetch still waits");
  replica.add(["a"]);
  assert.equal((await answer).frames.length, 1);
});

test("a reader behind overlapping transactions reads each batch from disk once", async (t) => {
  const { dataPlane, replica } = fixture();
  Object.assign(replica, { isCached: false, commitsAtOnce: false });
  const [batch, producerIds] = [batchOf(["a"]), [1, 2, 3, 4]];
  for (const producerId of producerIds)
    replica.propose({ kind: EntryKind.records, batch: { ...headerOf(batch), producerId }, body: batch.body }, () => {});
  for (const frame of replica.frames) Object.assign(frame, { isTransactional: true });
  replica.commitAll();
  assert.deepEqual(offsets(await fetch(dataPlane, { uncommitted: true })), [0, 1, 2, 3]);
  const read = t.mock.method(replica.log, "read");
  const open = replica.machine.stateOf(OpenTransactions);
  for (const [at, transaction] of [...open.all.values()].entries()) {
    open.reveal(transaction);
    assert.deepEqual(offsets(await fetch(dataPlane, { offset: offset(at) })), [at]);
  }
  assert.equal((await Promise.all(read.mock.calls.map(({ result }) => result))).flat().length, producerIds.length);
});
