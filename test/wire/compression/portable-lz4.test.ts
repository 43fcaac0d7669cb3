import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { compressFrameSync, decompressFrameSync } from "lz4-napi";
import { compressLz4, uncompressLz4 } from "../../../src/wire/compression/portable-lz4.ts";
import * as fc from "../../support/fast-check.ts";

const noise = (bytes: number): Buffer => createHash("shake128", { outputLength: bytes }).update(`${bytes}`).digest();
const lengths = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 65_500, max: 65_600 }));
const parts = fc.tuple(lengths, lengths).map(([bytes, period]) => Buffer.alloc(bytes, noise(period)));
const bodies = fc.array(parts, { minLength: 1, maxLength: 4 }).map((list) => Buffer.concat(list));

test("property: the portable and the native LZ4 read each other's frames", async () => {
  await fc.assert(
    fc.property(bodies, fc.boolean(), fc.boolean(), (body, contentChecksum, blockChecksums) => {
      assert.ok(decompressFrameSync(compressLz4(body)).equals(body));
      assert.ok(uncompressLz4(compressFrameSync(body, { contentChecksum, blockChecksums }), body.length).equals(body));
    }),
    { seed: 1 },
  );
});

test("literals and matches of every short length survive", () => {
  for (let bytes = 1; bytes < 560; bytes++) {
    const body = Buffer.concat([noise(bytes), Buffer.alloc(bytes), noise(bytes % 20)]);
    const frame = compressLz4(body);
    assert.deepEqual([decompressFrameSync(frame), uncompressLz4(frame, body.length)], [body, body]);
  }
});

test("records become about as small as with the native LZ4, and are refused above the limit", () => {
  const body = Buffer.from(
    JSON.stringify(Array.from({ length: 3_000 }, (_, id) => ({ id, customer: `customer-${id % 97}` }))),
  );
  const frame = compressLz4(body);
  assert.ok(frame.length < 1.2 * compressFrameSync(body).length);
  assert.throws(() => uncompressLz4(frame, body.length - 1), /contains more than/);
});

test("a match may begin in the previous block, but not before the frame", () => {
  const frameWith = (distance: string): Buffer =>
    Buffer.from(`04224d184040c0 02000080 6162 05000000 00${distance}1063 00000000`.replaceAll(" ", ""), "hex");
  assert.equal(uncompressLz4(frameWith("0200"), 100).toString(), "abababc");
  for (const distance of ["0300", "0000"]) assert.throws(() => uncompressLz4(frameWith(distance), 100), /damaged/);
});

test("property: a changed block is refused, or read like the native LZ4 reads it", async () => {
  const valid = compressLz4(Buffer.from(`${"a".repeat(300)}quire, quorum, ${"queue ".repeat(30)}`));
  await fc.assert(
    fc.property(fc.integer({ min: 11, max: valid.length - 5 }), fc.nat(255), (at, byte) => {
      const frame = Buffer.from(valid).fill(byte, at, at + 1);
      let body: Buffer;
      try {
        body = uncompressLz4(frame, 10_000);
      } catch (thrown) {
        return assert.match(String(thrown), /block is damaged/);
      }
      assert.deepEqual(body, decompressFrameSync(frame));
    }),
    { numRuns: 500, seed: 1 },
  );
});
