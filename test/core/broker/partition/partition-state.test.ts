import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import type { Frame, FrameVersion } from "../../../../src/base/records/frame.ts";
import { encodeTrimEntry } from "../../../../src/core/broker/formats/trim-entry.ts";
import { GroupOffsetTable } from "../../../../src/core/broker/group-offsets/group-offset-table.ts";
import { encodeGroupOffsetsEntry } from "../../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { ProducerTable } from "../../../../src/core/broker/producers/producer-table.ts";
import { encodeProducersEntry } from "../../../../src/core/broker/producers/producers-entry.ts";
import { EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { batchOf, headerOf } from "../../../support/batches.ts";
import { type Version1Fields, version1Frame } from "../../../support/frames.ts";
import { refusal } from "../../../support/refusals.ts";

/** An entry for the end of the partition's log; two records unless the kind says otherwise. */
function frameFor(state: PartitionState, change: Partial<Version1Fields> = {}): Frame {
  const records = batchOf(["a", "b"]);
  const fields = {
    index: logIndex(1),
    term: term(1),
    kind: EntryKind.records,
    baseOffset: state.nextOffset,
    batch: headerOf(records),
    body: records.body,
  };
  return version1Frame({ ...fields, ...change });
}

function apply(state: PartitionState, change: Partial<Version1Fields> = {}, version: FrameVersion = 1): void {
  state.apply({ ...frameFor(state, change), version });
}

const trim = (before: number): Partial<Version1Fields> => ({
  kind: EntryKind.trim,
  body: encodeTrimEntry(offset(before)),
});

function stateWithFourRecords(): PartitionState {
  const state = new PartitionState(installedModules);
  apply(state, { kind: EntryKind.noOp });
  apply(state);
  apply(state);
  return state;
}

const numbered = (baseSequence: number, producerId = 7): Partial<Version1Fields> => ({
  batch: { ...headerOf(batchOf(["a", "b"])), producerId, producerEpoch: 1, baseSequence },
});

/** Four records of producer 7, a trim, and offsets of two groups. */
function stateWithModules(): PartitionState {
  const state = new PartitionState(installedModules);
  apply(state, { kind: EntryKind.noOp });
  apply(state, numbered(0));
  apply(state, trim(1));
  apply(state, { kind: EntryKind.producers, body: encodeProducersEntry({ nowMs: 5_000, forgotten: [9] }) });
  apply(state, numbered(2));
  const changes = [
    { kind: "claim", group: "billing", generation: 7, since: 0 },
    { kind: "commit", group: "shipping", generation: 3, offset: offset(4) },
  ] as const;
  apply(state, { kind: EntryKind.groupOffsets, body: encodeGroupOffsetsEntry({ nowMs: 9, changes }) });
  return state;
}

/** What commit 3cdeabf writes after the same entries. */
const SNAPSHOT_OF_3CDEABF = [
  "01",
  "01100000000400000000000000" + "0100000000000000",
  "023d000000" + "8813000000000000" + "0700000000000000" + "01000000" + "0000000000000000" + "02",
  "00000000" + "02000000" + "0000000000000000" + "02000000" + "02000000" + "0200000000000000",
  "0341000000" + "0762696c6c696e67" + "0700000000000000" + "ffffffffffffffff" + "0000000000000000",
  "087368697070696e67" + "0300000000000000" + "0400000000000000" + "0900000000000000",
].join("");

test("records raise the next offset, and trims raise the log start offset up to it", () => {
  const state = stateWithFourRecords();
  assert.equal(state.nextOffset, 4);
  apply(state, trim(3));
  assert.equal(state.logStartOffset(), 3);
  apply(state, trim(1));
  assert.equal(state.logStartOffset(), 3, "it never falls");
  apply(state, trim(99));
  assert.equal(state.logStartOffset(), 4, "it is never above the next offset");
});

test("a gap in offsets is a broken invariant", () => {
  const state = stateWithFourRecords();
  assert.throws(() => apply(state, { baseOffset: offset(5) }), /begins at offset 5/);
});

test("an entry of an unknown kind is refused", async () => {
  await refusal("UNSUPPORTED", () => apply(stateWithFourRecords(), { kind: EntryKind.command }));
});

test("a snapshot restores the offsets, and an empty one the state before the first entry", () => {
  const state = stateWithFourRecords();
  apply(state, trim(3));
  const copy = new PartitionState(installedModules);
  copy.restore(state.snapshot());
  assert.deepEqual([copy.nextOffset, copy.logStartOffset()], [4, 3]);
  copy.restore(Buffer.alloc(0));
  assert.deepEqual([copy.nextOffset, copy.logStartOffset()], [0, 0]);
});

test("a snapshot of commit 3cdeabf restores the producers and group offsets", () => {
  const state = stateWithModules();
  const copy = new PartitionState(installedModules);
  copy.restore(Buffer.from(SNAPSHOT_OF_3CDEABF, "hex"));
  assert.deepEqual(copy.snapshot(), state.snapshot());
  const producers = copy.stateOf(ProducerTable);
  assert.equal(producers.timeMs, 5_000);
  assert.deepEqual(producers.get(7), {
    epoch: 1,
    idleSinceMs: 0,
    batches: [
      { baseSequence: 0, recordCount: 2, baseOffset: 0 },
      { baseSequence: 2, recordCount: 2, baseOffset: 2 },
    ],
  });
  assert.deepEqual([...copy.stateOf(GroupOffsetTable).entries()], [...state.stateOf(GroupOffsetTable).entries()]);
  assert.deepEqual(copy.stateOf(GroupOffsetTable).get("shipping"), { offset: 4, generation: 3, committedMs: 9 });
});

test("a snapshot without module state has the offsets only, and clears the state that was there", () => {
  const plain = stateWithFourRecords().snapshot();
  assert.equal(plain.length, 25);
  const state = stateWithModules();
  state.restore(plain);
  assert.deepEqual(
    [state.nextOffset, state.stateOf(ProducerTable).size, state.stateOf(GroupOffsetTable).size],
    [4, 0, 0],
  );
  assert.deepEqual(state.snapshot(), plain);
});

test("a snapshot has version 2, also if all its entries had version 1", () => {
  const snapshot = stateWithModules().snapshot();
  assert.equal(snapshot[0], 2);
  assert.deepEqual(
    [snapshot.readUInt16LE(1), snapshot.readUInt16LE(3), snapshot.readUInt32LE(5)],
    [1, 1, 16],
    "tag, version and length of a section",
  );
});

test("a snapshot of a newer version, or with a newer section, is refused", async () => {
  const state = stateWithFourRecords();
  const refuses = async (snapshot: Buffer): Promise<unknown> =>
    refusal("UNSUPPORTED", () => new PartitionState(installedModules).restore(snapshot));
  const version1 = Buffer.from(SNAPSHOT_OF_3CDEABF, "hex");
  await refuses(Buffer.concat([Buffer.of(3), version1.subarray(1)]));
  await refuses(Buffer.concat([version1, Buffer.of(9, 1, 0, 0, 0, 0)]));
  const version2 = state.snapshot();
  await refuses(Buffer.concat([version2, Buffer.of(9, 0, 1, 0, 1, 0, 0, 0, 0)]));
  await refuses(Buffer.concat([version2, Buffer.of(2, 0, 2, 0, 0, 0, 0, 0)]));
});

test("an incomplete snapshot is a broken invariant", () => {
  const snapshot = stateWithModules().snapshot();
  for (const end of [3, 10, snapshot.length - 1])
    assert.throws(() => new PartitionState(installedModules).restore(snapshot.subarray(0, end)), {
      name: "InvariantError",
    });
});

test("a full table of producers fits into a message between brokers", () => {
  const state = new PartitionState(installedModules);
  for (let id = 1; id <= limits.producersPerPartition; id++) {
    for (let n = 0; n <= limits.producerBatchesKept; n++) apply(state, numbered(2 * n, id));
  }
  const snapshot = state.snapshot();
  assert.ok(snapshot.length < limits.peerMessageBytes / 4, `${snapshot.length} bytes`);
});
