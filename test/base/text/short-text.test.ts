import assert from "node:assert/strict";
import { test } from "node:test";
import { shortTextBytes, writeShortText } from "../../../src/base/text/short-text.ts";

test("a text has the size and the bytes that Buffer gives it", () => {
  for (const text of ["", "tenant-1", "a\x7f", "a\x80", "ab€", "a😀", "a\ud800", "x".repeat(24), "x".repeat(25)]) {
    const buffer = Buffer.alloc(40);
    const written = buffer.subarray(3, writeShortText(buffer, 3, text));
    assert.deepEqual([shortTextBytes(text), written], [Buffer.byteLength(text), Buffer.from(text)]);
  }
});
