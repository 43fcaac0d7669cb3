import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeJobIndex } from "../../../../../src/core/broker/formats/job-index.js";
import { AppendedBatch, CarriedBatch, laidOut } from "../../../../../src/core/broker/queues/leader/job-batch.js";
import { encodeCarried } from "../../../../../src/core/broker/queues/state/carried-entry.js";
import { recordCodec } from "../../../../../src/node/record-codec.js";
import { frame } from "../../../../support/frames.js";

test("a carried batch has only the records of its piece, which may have become shorter than its entry", () => {
  const records = [1, 2, 3, 4].map((offset) => ({
    offset,
    baseTimestampMs: 0,
    acceptedMs: 0,
    job: undefined,
    bytes: Buffer.of(10, 0),
  }));
  const entry = frame({ index: 1, baseOffset: 5, body: encodeCarried({ from: 1, to: 5 }, records) });
  const batch = new CarriedBatch(entry, { from: 2, to: 4, index: 1, recordBytes: 2 }, recordCodec);
  assert.deepEqual(
    [1, 2, 3, 4].filter((offset) => batch.positionOf(offset) >= 0),
    [2, 3],
  );
});

test("a job whose producer has omitted the hash of its key gets it from the record", () => {
  const body = recordCodec.encode({
    key: Buffer.from("customer-7"),
    value: undefined,
    headers: [],
    timestampDeltaMs: 0,
  });
  const job = {
    position: 0,
    priority: 0,
    dueMs: 0,
    expiresMs: 0,
    key: 0,
    tenant: 0,
    jobId: "welcome",
    uniqueUntilMs: 1,
    isDuplicate: false,
  };
  const recordIndex = { bytes: encodeJobIndex({ occurrence: undefined, jobs: [job] }), crc32: 0 };
  const batch = new AppendedBatch(
    { ...frame({ index: 1, baseOffset: 0, body }), recordIndex },
    laidOut(body, 1, recordCodec),
  );
  assert.deepEqual(batch.job(0), { ...job, key: recordCodec.layout(body, 1).keys[0] });
});
