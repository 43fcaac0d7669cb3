import assert from "node:assert/strict";
import { test } from "node:test";
import { changedPages, decodeImage, encodeImage } from "../../../../src/core/storage/small/folder-image.ts";

const imageOf = (segmentBytes: number): Buffer =>
  encodeImage([
    ["checkpoint", Buffer.from("abc")],
    ["1.log", Buffer.alloc(segmentBytes, 7)],
  ]);

test("the format of an image does not change", () => {
  const stored = Buffer.from("\x07\x071.log\x02\0\0\0\x05abccheckpoint\x03\0\0\0\x0a", "latin1");
  assert.deepEqual(imageOf(2), stored);
  assert.deepEqual(decodeImage(stored), [
    ["checkpoint", Buffer.from("abc")],
    ["1.log", Buffer.alloc(2, 7)],
  ]);
});

test("an append changes only the last pages, and a truncation removes pages", () => {
  const sizes = (from: number, to: number) =>
    changedPages({ from: imageOf(from), to: imageOf(to) }).map(({ page, bytes }) => [page, bytes?.length]);
  assert.deepEqual(sizes(20_000, 20_500), [
    [9, 2_048],
    [10, 48],
  ]);
  assert.deepEqual(sizes(4_100, 2_020), [
    [0, 2_048],
    [1, undefined],
    [2, undefined],
  ]);
});
