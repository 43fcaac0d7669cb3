import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { logIndex, offset, term } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { BodyFormat, endOffsetOf, type Frame } from "../../../src/base/records/frame.ts";
import {
  contentAt,
  decodeFrames,
  frameBytes,
  frameOf,
  headerBytesOf,
  isContentIntact,
  isRecordIndexIntact,
  readFrameHeader,
  writeFrame,
} from "../../../src/base/records/frame-codec.ts";
import * as fc from "../../support/fast-check.ts";
import { type Version1Fields, version1Frame } from "../../support/frames.ts";

/** As between brokers. */
function encodeFrames(frames: readonly Frame[]): Buffer {
  const bytes = Buffer.alloc(frames.reduce((sum, frame) => sum + frameBytes(frame), 0));
  let at = 0;
  for (const frame of frames) at = writeFrame(bytes, at, frame);
  assert.equal(at, bytes.length);
  return bytes;
}

const int32 = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
const uint32 = fc.nat(2 ** 32 - 1);
const safe = fc.maxSafeInteger();
const natural = fc.maxSafeNat();

const version1: fc.Arbitrary<Frame> = fc
  .record({
    index: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }).map(logIndex),
    term: natural.map(term),
    kind: fc.constantFrom(...Object.values(EntryKind)),
    baseOffset: fc.nat(2 ** 50).map(offset),
    batch: fc.record({
      recordCount: uint32,
      compression: fc.constantFrom(0 as const, 1 as const, 2 as const, 3 as const),
      baseTimestampMs: safe,
      maxTimestampMs: safe,
      producerId: safe,
      producerEpoch: int32,
      baseSequence: int32,
      priority: int32,
      uncompressedBytes: uint32,
    }),
    body: fc.uint8Array({ maxLength: 300 }),
  })
  .map(
    ({ batch, body, ...rest }): Version1Fields => ({
      ...rest,
      batch: { ...batch, crc32: crc32(body) },
      body: Buffer.from(body),
    }),
  )
  .map(version1Frame);

const version2: fc.Arbitrary<Frame> = fc
  .record({
    frame: version1,
    offsetSpan: uint32,
    acceptedTimeMs: safe,
    bodyFormat: fc.constantFrom(...Object.values(BodyFormat)),
    isTransactional: fc.boolean(),
    recordIndex: fc
      .uint8Array({ maxLength: 100 })
      .map((bytes) => (bytes.length === 0 ? undefined : { bytes: Buffer.from(bytes), crc32: crc32(bytes) })),
  })
  .map(({ frame, ...fields }) => ({ ...frame, version: 2, ...fields }));

const anyFrame = fc.oneof(version1, version2);

test("frames of both versions are decoded with all fields, one after the other", async () => {
  await fc.assert(
    fc.property(fc.array(anyFrame, { maxLength: 6 }), (frames) => {
      assert.deepEqual(decodeFrames(encodeFrames(frames)), frames);
    }),
  );
});

test("a frame of version 1 has a header of 100 bytes, one of version 2 of 128, and the record index is before the body", async () => {
  const [one] = await fc.sample(version1, { numRuns: 1 });
  assert.ok(one);
  assert.equal(encodeFrames([one]).length, 100 + one.body.length);
  const recordIndex = { bytes: Buffer.from("index"), crc32: crc32("index") };
  const bytes = encodeFrames([{ ...one, version: 2, recordIndex }]);
  assert.equal(bytes.toString("latin1", 128, 133), "index");
  assert.deepEqual(bytes.subarray(133), one.body);
});

test("a frame of version 1 takes as many offsets as it has records, one of version 2 as many as it says", async () => {
  const [one] = await fc.sample(version1, { numRuns: 1 });
  assert.ok(one);
  assert.equal(endOffsetOf(one), one.baseOffset + one.batch.recordCount);
  const two: Frame = { ...one, version: 2, offsetSpan: 7 };
  assert.equal(endOffsetOf(two), one.baseOffset + 7);
});

test("the number of the write group and the position in it are read back", async () => {
  await fc.assert(
    fc.property(anyFrame, natural, uint32, fc.nat(50), (frame, group, groupPosition, at) => {
      const bytes = Buffer.alloc(at + frameBytes(frame));
      assert.equal(writeFrame(bytes, at, frame, { group, groupPosition }), bytes.length);
      const header = readFrameHeader(bytes, at);
      assert.ok(typeof header !== "string");
      assert.deepEqual([header.group, header.groupPosition, header.bytes], [group, groupPosition, frameBytes(frame)]);
      assert.deepEqual(frameOf(header, contentAt(bytes, at, header)), frame);
    }),
  );
});

test("any flipped bit is noticed, in the header by the header alone, in the record index by the index alone", async () => {
  await fc.assert(
    fc.property(anyFrame, fc.nat(), fc.nat(7), (frame, at, bit) => {
      const bytes = encodeFrames([frame]);
      const place = at % bytes.length;
      bytes[place] = (bytes[place] ?? 0) ^ (1 << bit);
      const header = readFrameHeader(bytes, 0);
      assert.equal(typeof header === "string", place < headerBytesOf(frame.version));
      if (typeof header !== "string") {
        const content = contentAt(bytes, 0, header);
        assert.equal(isContentIntact(header, content), false);
        const isInIndex = place < headerBytesOf(frame.version) + header.recordIndexBytes;
        assert.equal(isRecordIndexIntact(header, content.subarray(0, header.recordIndexBytes)), !isInIndex);
      }
      assert.throws(() => decodeFrames(bytes), { reason: "CORRUPT_BATCH" });
    }),
    { numRuns: 1_000 },
  );
});

test("any cut and any garbage is refused with one kind of error", async () => {
  await fc.assert(
    fc.property(anyFrame, fc.nat(), fc.uint8Array({ minLength: 1, maxLength: 300 }), (frame, cut, garbage) => {
      const bytes = encodeFrames([frame]);
      assert.throws(() => decodeFrames(bytes.subarray(0, 1 + (cut % (bytes.length - 1)))), { reason: "CORRUPT_BATCH" });
      assert.throws(() => decodeFrames(Buffer.concat([bytes, garbage])), { reason: "CORRUPT_BATCH" });
      assert.throws(() => decodeFrames(Buffer.from(garbage)), { reason: "CORRUPT_BATCH" });
    }),
  );
});

test("a header of a newer release is told from damage: a later version, an unknown body format, an unknown flag", async () => {
  const [frame] = await fc.sample(version2, { numRuns: 1 });
  assert.ok(frame);
  for (const [place, value] of [[4, 3] as const, [116, 3] as const, [117, 2] as const]) {
    const bytes = encodeFrames([frame]);
    bytes[place] = value;
    assert.equal(readFrameHeader(bytes, 0), "checksum");
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 124)), 124);
    assert.equal(readFrameHeader(bytes, 0), "version");
  }
});

test("a frame of version 1 with a field that only version 2 has is not written", async () => {
  const [frame] = await fc.sample(version1, { numRuns: 1 });
  assert.ok(frame);
  const recordIndex = { bytes: Buffer.from("index"), crc32: crc32("index") };
  for (const change of [{ recordIndex }, { isTransactional: true }, { offsetSpan: frame.batch.recordCount + 1 }]) {
    assert.throws(() => encodeFrames([{ ...frame, ...change }]), /version 1/);
  }
});

test("a number that does not fit into its field is not written", async () => {
  const [frame] = await fc.sample(version1, { numRuns: 1 });
  assert.ok(frame);
  for (const change of [{ crc32: -1 }, { uncompressedBytes: 2 ** 32 }, { baseSequence: 2 ** 31 }, { producerId: 0.5 }])
    assert.throws(() => encodeFrames([{ ...frame, batch: { ...frame.batch, ...change } }]), { name: "InvariantError" });
});
