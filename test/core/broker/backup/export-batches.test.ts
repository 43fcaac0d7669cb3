import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import { exportCarried } from "../../../../src/core/broker/backup/export-batches.ts";
import { encodeCarried } from "../../../../src/core/broker/queues/state/carried-entry.ts";
import type { Replica } from "../../../../src/core/replica/replica-ports.ts";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { Partition } from "../queues/state/partition.ts";

test("the batch of a carried record states the record's own timestamp as its largest", async () => {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(1);
  partition.carry(0, 1, [0]);
  const encoder = new RecordsEncoder();
  encoder.append(undefined, "job", 70);
  const body = encodeCarried({ from: 0, to: 1 }, [
    { offset: 0, baseTimestampMs: 100, acceptedMs: 0, job: undefined, bytes: encoder.take() },
  ]);
  const replica = {
    machine: partition.machine,
    log: { read: async () => [{ kind: EntryKind.carriedRecords, body }] },
  } as unknown as Replica;
  const { batches } = await exportCarried({ records: recordCodec, lane: immediateLane }, replica, {
    offset: 0,
    endOffset: 1,
  });
  assert.equal(batches[0]?.batch.maxTimestampMs, 170);
});
